//! `strait demo` as a person runs it: it ends after its time, one of its processes is killed, its clients are moved, and wrong
//! input is reported.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::support::demo::{Demo, claim_ports, wait_running};

fn demo(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
    command.arg("demo").args(arguments).arg("--keep").arg(folder).env("NO_COLOR", "1");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[test]
fn orders_and_their_group_arrive_though_a_cluster_is_killed() {
    let _ports = claim_ports();
    let folder = tempfile::tempdir().expect("a folder");
    let mut running = demo(folder.path(), &["--for", "15s"]).spawn().expect("the demo starts");
    wait_running(folder.path(), &mut running);
    let second = demo(folder.path(), &["--for", "1s"]).output().expect("it ends");
    assert_eq!(second.status.code(), Some(2), "{}", said(&second));
    let unknown = demo(folder.path(), &["kill", "north"]).output().expect("it ends");
    assert_eq!(unknown.status.code(), Some(2));
    assert!(said(&unknown).contains("expected east, strait, west"), "{}", said(&unknown));
    let killed = demo(folder.path(), &["kill", "east"]).output().expect("it ends");
    assert_eq!(killed.status.code(), Some(0), "{}", said(&killed));
    let ended = running.wait_with_output().expect("it ends");
    let said = said(&ended);
    assert_eq!(ended.status.code(), Some(0), "{said}");
    for part in
        ["east has ended", "east is started again", "in east.orders at west", "group billing is synced"]
    {
        assert!(said.contains(part), "`{part}` is missing in: {said}");
    }
    assert!(!folder.path().join("running.json").exists());
}

#[test]
fn a_demo_of_one_second_still_syncs_its_group() {
    let _ports = claim_ports();
    let folder = tempfile::tempdir().expect("a folder");
    let ended = demo(folder.path(), &["--for", "1s"]).output().expect("it ends");
    assert_eq!(ended.status.code(), Some(0), "{}", said(&ended));
    assert!(said(&ended).contains("group billing is synced"), "{}", said(&ended));
}

#[test]
fn running_clients_move_to_west_and_back_without_losing_or_rereading_an_order() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut demo = Demo::with_options(folder.path().to_owned(), &["--gateway"]);
    let counts = |line: &str| Vec::<u64>::from_iter(line.split(' ').filter_map(|word| word.parse().ok()));
    // More orders are read at each cluster than had been sent when the clients were first seen there.
    let work_at = |demo: &Demo, cluster: &str| {
        let place = format!("clients at {cluster}: ");
        demo.wait_for_line(|line| line.starts_with(&place));
        let sent = counts(demo.printed().lines().rfind(|line| line.starts_with(&place)).expect("a line"))[0];
        demo.wait_for_line(|line| line.starts_with(&place) && counts(line).get(2) > Some(&sent));
        demo.wait_for("status gateway -o wide", |text| {
            [&format!("  {cluster}  "), "billing (", "shop ("].iter().all(|part| text.contains(part))
        });
    };
    work_at(&demo, "east");
    for cluster in ["west", "east"] {
        demo.wait_for("status readiness --now", |_| true);
        let (has_moved, said) = demo.command(&format!("move --to {cluster} --yes"));
        assert!(has_moved, "{said}");
        work_at(&demo, cluster);
    }
    let (has_passed, printed) = (demo.stop(), demo.printed());
    let summary = printed.lines().find(|line| line.starts_with("orders: ")).expect(&printed);
    let sent = counts(summary)[0];
    assert_eq!(
        summary,
        format!("orders: {sent} sent, {sent} acknowledged, {sent} read, 0 lost, 0 read twice")
    );
    assert!(has_passed, "{printed}");
}

#[test]
fn nothing_is_killed_where_no_demo_runs() {
    let folder = tempfile::tempdir().expect("a folder");
    let killed = demo(folder.path(), &["kill", "east"]).output().expect("it ends");
    assert_eq!(killed.status.code(), Some(2));
    assert!(said(&killed).contains("no demo is running"), "{}", said(&killed));
}

#[test]
fn a_configuration_of_the_user_is_not_overwritten() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("strait.toml");
    std::fs::write(&file, "# mine").expect("written");
    let refused = demo(folder.path(), &["--for", "1s"]).output().expect("it ends");
    assert_eq!(refused.status.code(), Some(2), "{}", said(&refused));
    assert_eq!(std::fs::read_to_string(&file).expect("the file"), "# mine");
}
