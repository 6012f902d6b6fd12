//! The newest verification of a flow.

use strait_failover::verification::{DifferenceKind, VerificationState};
use strait_http::{Families, Kind};
use strait_replicator_flow::status::DaemonStatus;
use strum::VariantArray;

pub(super) fn collect(status: &DaemonStatus, flow: &str, families: &mut Families) {
    let Some(verification) = status.verification(flow) else { return };
    let of_flow = [("flow", flow)];
    let is_running = verification.state == VerificationState::Running;
    let help = "1 while both sides of the flow are compared.";
    families.add("strait_verification_running", help, Kind::Gauge, &of_flow, f64::from(u8::from(is_running)));
    let help = "Records of the source that the newest verification compared.";
    families.add("strait_verification_records", help, Kind::Gauge, &of_flow, verification.records as f64);
    for kind in DifferenceKind::VARIANTS {
        let labels = [("flow", flow), ("kind", kind.as_str())];
        let count = verification.differences_by_kind.get(kind).copied().unwrap_or_default();
        let help = "Records that the newest verification did not find the same at both sides.";
        families.add("strait_verification_differences", help, Kind::Gauge, &labels, count as f64);
    }
    if let Some(ended_at_ms) = verification.ended_at_ms {
        let help = "1 if the newest verification compared everything that it was asked for.";
        let is_complete = f64::from(u8::from(verification.is_complete));
        families.add("strait_verification_complete", help, Kind::Gauge, &of_flow, is_complete);
        let help = "When the newest verification ended, in seconds since 1970.";
        let seconds = ended_at_ms as f64 / 1_000.0;
        families.add("strait_verification_ended_timestamp_seconds", help, Kind::Gauge, &of_flow, seconds);
    }
}
