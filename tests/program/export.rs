//! `strait audit --export` beside a demo: the file has the history of both directions, also after its flow is gone.

use std::fs;

use crate::support::demo::{Demo, wait_until};

/// One more than Strait keeps whole reports of.
const DRILLS: usize = 21;
const REASON: &str = "<script>alert(1)</script>";

fn run(demo: &Demo, line: &str) -> String {
    let (has_succeeded, said) = demo.command(line);
    assert!(has_succeeded, "{line}: {said}");
    said
}

/// The file, without the places at which a long word may break.
fn export(demo: &Demo, options: &str) -> String {
    let file = demo.folder.join("history.html");
    run(demo, &format!("audit --export {}{options}", file.display()));
    fs::read_to_string(file).expect("the export").replace("<wbr>", "")
}

#[test]
fn the_export_has_both_directions_and_outlives_reports_and_flows() {
    let folder = tempfile::tempdir().expect("a folder");
    let demo = Demo::with_options(folder.path().to_owned(), &["--gateway"]);
    demo.wait_for("status readiness --now", |_| true);
    run(&demo, &format!("failover drill --reason {REASON}"));
    (1..DRILLS).for_each(|_| drop(run(&demo, "failover drill")));
    assert!(!run(&demo, "failover report --drill").contains("alert"));
    demo.wait_for("flow verify --wait", |_| true);
    wait_until(|| Some(export(&demo, "")).filter(|page| !page.contains("<svg")).map_or(Ok(()), Err));
    let moved = run(&demo, "move --to west --yes");
    assert!(!moved.contains("waits:"), "{moved}");
    demo.wait_for("status readiness --now", |_| true);
    demo.wait_for("flow verify --wait", |_| true);
    run(&demo, "move --to east --yes");

    let page = export(&demo, " --flow west--east");
    let in_order = [
        "Strait has no RPO of east and west before ",
        "<dt>Worst RPO</dt>",
        "Drill of east--west (rehearse)",
        "&lt;script&gt;alert(1)&lt;/script&gt;",
        "Verification of the copy from east to west",
        "Planned move from east to west",
        "Verification of the copy from west to east",
        "Planned move from west back to east",
        "POST /v1/flows/east--west/drills",
        "POST /v1/flows/west--east/verify",
    ];
    let places = in_order.map(|part| page.find(part).unwrap_or_else(|| panic!("no {part:?} in {page}")));
    assert!(places.is_sorted(), "{places:?}");
    assert_eq!(page.matches("Drill of east--west").count(), DRILLS);
    for forbidden in ["<script", "src=", "href=", "url(", "may be missing", "could not read"] {
        assert!(!page.contains(forbidden), "{forbidden:?} is in {page}");
    }

    let empty = export(&demo, " --since 2020-01-01T00:00:00Z --until 2021-01-01T00:00:00Z");
    assert!(empty.contains("no RPO of east and west for any part of the period"), "{empty}");
    assert!(!empty.contains("Drill of") && !empty.contains("POST"), "{empty}");
    for (options, expected) in [
        ("--flow east--north", "error: there is no flow"),
        ("--since 2999-01-01T00:00:00Z", "error: the period: expected"),
        ("--caller anna", "cannot be used with"),
    ] {
        let file = demo.folder.join("refused.html");
        let (has_succeeded, said) = demo.command(&format!("audit --export {} {options}", file.display()));
        assert!(!has_succeeded && said.contains(expected) && !file.exists(), "{options}: {said}");
    }

    run(&demo, "flow delete east--west --yes");
    let after = export(&demo, "");
    for part in in_order {
        assert!(after.contains(part), "no {part:?} in {after}");
    }
}

#[test]
fn a_failover_names_the_application_that_has_a_changelog() {
    let folder = tempfile::tempdir().expect("a folder");
    let demo = Demo::with_options(folder.path().to_owned(), &["--gateway"]);
    let [_, east, _] = demo.addresses();
    run(&demo, &format!("tools topic create billing-totals-changelog --bootstrap {east}"));
    run(&demo, "flow update --add-topic billing-totals-changelog");
    demo.wait_for("status partitions", |text| {
        text.lines().any(|line| line.contains("changelog") && line.contains("running"))
    });
    demo.wait_for("status groups", |text| text.contains("synced"));
    demo.wait_for("status readiness --now", |_| true);
    let (_, said) = demo.command("failover now --yes");
    assert!(
        said.contains("Kafka Streams applications may now be wrong") && said.contains(": billing\n"),
        "{said}"
    );
    let page = export(&demo, "");
    assert!(
        page.contains("<dt>Kafka Streams applications whose state may now be wrong</dt><dd>billing</dd>"),
        "{page}"
    );
}
