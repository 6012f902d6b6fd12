//! An instance that cannot renew its lease commits no offsets, and must not say that it has.

use strait_cluster_tests::{admin, groups};

use super::Site;

#[test]
fn a_group_is_not_shown_as_synced_while_its_offset_cannot_be_committed() {
    let site = Site::running("sync_group_offsets_interval_ms = 500");
    site.wait_for_records("east.orders", 10);
    let at_west = || {
        Vec::from_iter(
            groups::committed(&site.west, "billing", &[("east.orders", 0)]).expect("offsets").into_values(),
        )
    };
    let limit_renewals = |bytes| {
        admin::configure(&site.west, "__strait_state", &[("max.message.bytes", bytes)]).expect("configured")
    };
    limit_renewals("1");
    site.wait_for("tools group sync east--west", "error: ");
    groups::commit(&site.east, "billing", &[("orders", 0, 7)]).expect("committed");
    site.wait_for("status east--west groups", "has not renewed its lease");
    assert_eq!(at_west(), [0_i64; 0]);
    limit_renewals("1048588");
    site.wait_for("status east--west groups --group billing -o csv", "orders,0,east.orders,7,7,exact,synced");
    assert_eq!(at_west(), [7]);
}
