//! The life of a standby on clusters with ACLs: a flow is converted, clients move, a cluster is retired, and Strait is removed.

use std::collections::BTreeSet;
use std::process::{Command, Output};
use std::time::Instant;

use anyhow::{Result, ensure};
use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use strait_cluster_tests::kafka::{CURRENT, OURS, Release};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, binary, groups, reader, topic};

use super::gateway::Gateway;
use super::moves::await_records;
use super::site::{Authorizer, DENY, PARTITIONS, Site};

/// Runs a command in the daemon's folder.
fn run(strait: &Strait, line: &str) -> Result<Output> {
    let mut command = Command::new(binary::path());
    command.current_dir(strait.log_path().with_file_name("")).env("STRAIT_ADDRESS", strait.address());
    Ok(command.args(line.split(' ')).output()?)
}

/// Expects a command's exit code, and some of its output.
fn expect(strait: &Strait, line: &str, code: i32, texts: &[&str]) -> Result<()> {
    let output = run(strait, line)?;
    let printed = String::from_utf8([output.stderr, output.stdout].concat())?;
    let printed = Vec::from_iter(printed.split_whitespace()).join(" ");
    ensure!(
        output.status.code() == Some(code) && texts.iter().all(|text| printed.contains(text)),
        "{line}: {}\n{printed}\n{}",
        output.status,
        strait.log_tail()
    );
    Ok(())
}

fn until(what: &str, check: impl Fn() -> Result<()>) -> Result<()> {
    wait::until(what, HANG, || check().map(Attempt::Done))
}

fn await_protection(strait: &Strait) -> Result<()> {
    until("the protection", || expect(strait, "status --check", 0, &["protected"]))
}

/// The topics besides Kafka's own.
fn topics(site: &Site) -> Result<BTreeSet<String>> {
    let mut names = topic::names(&site.kafka)?;
    names.retain(|name| name != "__consumer_offsets" && name != "__transaction_state");
    Ok(names)
}

/// The names in the ACLs of topics, each with whether the ACL is a DENY.
fn acl_names(site: &Site) -> Result<BTreeSet<(String, bool)>> {
    let acls = site.ask(async |cluster| Ok(cluster.describe_topic_acls().await?))?;
    Ok(acls.into_iter().map(|acl| (acl.resource_name, acl.permission == DENY)).collect())
}

fn timestamp_type(site: &Site, topic: &str) -> Result<String> {
    let described = site.ask(async |cluster| {
        Ok(cluster.describe_some_topic_configs(&[topic.to_owned()], &["message.timestamp.type"]).await?)
    })?;
    Ok(described
        .into_iter()
        .flat_map(|(_, configs)| configs)
        .flatten()
        .filter_map(|config| config.value)
        .collect())
}

/// East has ten orders, and ten payments whose transactions have left gaps between their offsets.
fn start_east() -> Result<Site> {
    start_east_on(OURS)
}

fn start_east_on(release: Release) -> Result<Site> {
    let east = Site::start(release, Authorizer::Strict)?;
    topic::create(&east.kafka, "orders", PARTITIONS, &["message.timestamp.type=LogAppendTime"])?;
    topic::create(&east.kafka, "payments", PARTITIONS, &[])?;
    east.admit_application(&["orders", "payments"], "billing")?;
    east.write("orders", "a", 10, false)?;
    east.write("payments", "a", 10, true)?;
    groups::commit(&east.kafka, "billing", &[("orders", 0, 2)])?;
    Ok(east)
}

fn ensure_equal(one: &Site, other: &Site) -> Result<()> {
    for topic in ["orders", "payments"] {
        let [one, other] = [one, other].map(|site| {
            let records = site.read(topic)?.into_iter();
            anyhow::Ok(BTreeSet::from_iter(
                records.map(|record| (record.partition, record.offset, record.value)),
            ))
        });
        let (one, other) = (one?, other?);
        ensure!(one == other, "{topic}: {one:?} and {other:?}");
    }
    Ok(())
}

#[test]
fn a_converted_flow_outlives_its_source_and_leaves_nothing_behind() -> Result<()> {
    let world = World::enter();
    let (east, west, north) =
        (start_east()?, Site::start(CURRENT, Authorizer::Strict)?, Site::start(OURS, Authorizer::Strict)?);
    let mut plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    plan.clusters.push(("north".to_owned(), north.kafka.open_address()));
    let mut strait = Strait::start(world.folder(), &plan)?;
    await_protection(&strait)?;

    println!("the conversion");
    expect(&strait, "flow convert --dry-run", 0, &["orders copy east.orders 10 0"])?;
    expect(
        &strait,
        "flow convert --yes",
        0,
        &["deleted the earlier copy east.orders", "west is a standby now"],
    )?;
    ensure_equal(&east, &west)?;
    let of_old_copies = |name: &String| ["east.orders", "east.payments"].contains(&name.as_str());
    until("the end of the old copies", || {
        ensure!(!topics(&west)?.iter().any(of_old_copies), "{:?}", topics(&west));
        ensure!(!acl_names(&west)?.iter().any(|(name, _)| of_old_copies(name)), "{:?}", acl_names(&west));
        Ok(())
    })?;
    expect(&strait, "flow convert --yes", 0, &["orders keep orders 0 0"])?;

    println!("the move");
    expect(&strait, "retire east --yes", 5, &["clients may still work at east"])?;
    await_protection(&strait)?;
    expect(&strait, "failover drill", 0, &["passed"])?;
    ensure!(timestamp_type(&west, "orders")? == "CreateTime");
    expect(&strait, "move --to west --yes", 0, &["result: passed"])?;
    ensure!(
        [timestamp_type(&east, "orders")?, timestamp_type(&west, "orders")?]
            == ["CreateTime", "LogAppendTime"]
    );
    west.write("orders", "b", 4, false)?;
    await_records(&east, "orders", 14)?;

    println!("the retirement");
    expect(&strait, "retire west --yes", 5, &["clients may still work at west"])?;
    let retire = "retire east --replace-with north";
    let before = topics(&west)?;
    expect(
        &strait,
        &format!("{retire} --dry-run"),
        0,
        &["west topic east.checkpoints.internal", "west flow east--west"],
    )?;
    ensure!(topics(&west)? == before);
    let earlier = strait.log_path().with_file_name("strait-history-east.html");
    std::fs::write(&earlier, "an earlier export")?;
    expect(
        &strait,
        &format!("{retire} --yes"),
        0,
        &["created the standby flow west--north", "east is retired"],
    )?;
    expect(&strait, "failover report east--west", 0, &["Result: passed"])?;
    let history = std::fs::read_to_string(earlier.with_extension("2.html"))?;
    ensure!(history.contains("passed") && !history.contains("1970-"), "{history}");
    ensure!(std::fs::read_to_string(earlier)? == "an earlier export");
    ensure!(east.is_closed("orders")?, "a retired cluster takes writes");
    west.write("orders", "c", 2, false)?;
    await_records(&north, "orders", 16)?;
    ensure_equal(&west, &north)?;
    let remaining = topics(&west)?;
    ensure!(!remaining.iter().any(|name| name.contains("east") || name == "heartbeats"), "{remaining:?}");
    await_protection(&strait)?;
    expect(&strait, "move --to north --yes", 0, &["result: passed"])?;
    north.write("orders", "d", 2, false)?;
    await_records(&west, "orders", 18)?;

    println!("the end");
    expect(&strait, "tools uninstall --yes", 5, &["still runs"])?;
    strait.stop(HANG)?;
    expect(&strait, "tools uninstall --yes", 0, &["north topic __strait_state"])?;
    for site in [&east, &west, &north] {
        until("the end of Strait's topics and denials", || {
            ensure!(Vec::from_iter(topics(site)?) == ["orders", "payments"], "{:?}", topics(site));
            ensure!(!acl_names(site)?.iter().any(|(_, denies)| *denies), "{:?}", acl_names(site));
            Ok(())
        })?;
    }
    north.write("orders", "e", 2, false).map(drop)
}

#[test]
fn a_conversion_replaces_only_the_copies_that_have_other_offsets() -> Result<()> {
    let world = World::enter();
    let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    let strait = Strait::start(world.folder(), &plan.with("rename = 'identity'"))?;
    await_protection(&strait)?;
    let id_of_orders = || west.ask(async |cluster| Ok(cluster.refresh(None).await?.topics["orders"].id));
    let before = id_of_orders()?;
    expect(&strait, "flow convert --yes", 0, &["orders keep", "payments recopy", "west is a standby now"])?;
    ensure!(id_of_orders()? == before, "orders was copied again");
    ensure_equal(&east, &west)?;
    await_protection(&strait)?;

    expect(&strait, "repair recopy invoice.* --yes", 4, &["matches no topic"])?;
    expect(&strait, "repair recopy (orders|pay.*) --dry-run", 0, &["orders orders", "payments payments"])
}

#[test]
fn a_failover_gives_a_standby_the_timestamp_type_of_the_lost_cluster() -> Result<()> {
    let world = World::enter();
    let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    let strait = Strait::start(world.folder(), &plan.with("standby = true"))?;
    await_protection(&strait)?;
    ensure_equal(&east, &west)?;
    let others = Vec::from_iter(topics(&west)?.into_iter().filter(|name| !name.starts_with("__strait_")));
    ensure!(others == ["orders", "payments"], "{others:?}");
    until("the stored timestamp type", || {
        ensure!(west.read("__strait_state")?.iter().any(|record| record.value.contains("LogAppendTime")));
        Ok(())
    })?;
    drop(east);
    expect(&strait, "move --to west --accept-loss --yes", 0, &[])?;
    ensure!(timestamp_type(&west, "orders")? == "LogAppendTime");
    expect(&strait, "retire east --yes", 0, &["east may have records that never reached west"])
}

#[test]
fn a_transactional_producer_behind_the_gateway_outlives_a_change_of_the_standby() -> Result<()> {
    let world = World::enter();
    let [east, west, north] = [(); 3].map(|()| Site::start(OURS, Authorizer::None));
    let (east, west, north) = (east?, west?, north?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    let mut plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    plan.clusters.push(("north".to_owned(), north.kafka.open_address()));
    let mut strait = Strait::start(world.folder(), &plan.with("standby = true"))?;
    let gateway = Gateway::beside(&strait)?;
    strait.wait_answer("/v1/flows/east--west/gateway", |gateway| gateway["cluster"] == "east")?;
    let mut writer = Writer::transactional(&gateway.address(), "checkout", &[])?;
    let mut commit = |value: &str| {
        writer.begin()?;
        writer.send(BaseRecord::<str, str>::to("orders").partition(0).payload(value))?;
        writer.commit()
    };
    commit("at east")?;
    await_protection(&strait)?;
    expect(&strait, "move --to west --yes", 0, &["result: passed"])?;
    commit("at west")?;

    expect(&strait, "retire east --replace-with north --yes", 0, &["restart the gateway's instances"])?;
    until("the refusal", || {
        expect(
            &strait,
            "move --to north --dry-run",
            0,
            &["would be refused", "still run for a retired cluster"],
        )
    })?;
    let _gateway =
        gateway.restart(&strait, &String::from_utf8(run(&strait, "config export strait.toml")?.stdout)?)?;
    commit("after the restart")?;
    await_protection(&strait)?;
    expect(&strait, "move --to north --yes", 0, &["result: passed"])?;
    commit("at north")?;
    let values = Vec::from_iter(north.read("orders")?.into_iter().map(|record| record.value));
    ensure!(values == ["at east", "at west", "after the restart", "at north"], "{values:?}");
    Ok(())
}

#[test]
fn a_conversion_saves_the_records_that_only_an_earlier_copy_has() -> Result<()> {
    let world = World::enter();
    let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), "orders");
    let strait = Strait::start(world.folder(), &plan)?;
    await_records(&west, "east.orders", 10)?;
    east.ask(async |cluster| Ok(cluster.delete_records(&[(("orders".to_owned(), 0), 3)]).await?))?;
    expect(
        &strait,
        "flow convert --yes",
        0,
        &["orders copy east.orders 7 3", "are in __strait_saved.east.orders"],
    )?;
    ensure!(Vec::from_iter(west.values("__strait_saved.east.orders")?) == ["a0", "a2", "a4"]);
    Ok(())
}

#[test]
fn a_topic_that_is_restored_while_clients_are_away_returns_with_equal_offsets() -> Result<()> {
    let world = World::enter();
    let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    let strait = Strait::start(world.folder(), &plan.with("standby = true"))?;
    await_protection(&strait)?;
    expect(&strait, "move --to west --yes", 0, &["result: passed"])?;
    west.ask(async |cluster| Ok(cluster.delete_topics(&["payments".to_owned()]).await?))?;
    until("the alarm", || expect(&strait, "status", 0, &["repair restore west--east payments"]))?;
    expect(&strait, "repair restore west--east payments --yes", 0, &[])?;
    await_protection(&strait)?;
    expect(&strait, "move --to east --yes", 0, &["result: passed"])?;
    east.write("payments", "b", 2, false)?;
    await_records(&west, "payments", 12)?;
    ensure_equal(&east, &west)?;
    await_protection(&strait)?;
    let exported = run(&strait, "config export strait.toml")?;
    ensure!(exported.status.success() && exported.stderr.is_empty(), "{exported:?}");
    Ok(())
}

/// The partition, offset and timestamp of each committed record.
fn places(site: &Site, topic: &str) -> Result<BTreeSet<(i32, i64, Option<i64>)>> {
    let mut places = BTreeSet::new();
    reader::every(&site.kafka, topic, |record| {
        places.insert((record.partition(), record.offset(), record.timestamp().to_millis()));
    })?;
    Ok(places)
}

#[test]
fn deleted_topics_return_with_their_offsets_timestamps_and_configs() -> Result<()> {
    let world = World::enter();
    for (release, keys) in [(CURRENT, "standby = true"), (OURS, "")] {
        let (east, west) = (start_east_on(release)?, Site::start(OURS, Authorizer::Strict)?);
        let uncopied =
            [("message.timestamp.type", "LogAppendTime"), ("unclean.leader.election.enable", "true")];
        admin::configure(&east.kafka, "orders", &uncopied)?;
        admin::delete_records(&east.kafka, "orders", 0, 1)?;
        admin::delete_records(&east.kafka, "orders", 1, 5)?;
        let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
        let strait = Strait::start(world.folder(), &plan.with(keys))?;
        await_protection(&strait)?;
        until("the stored configs", || {
            ensure!(
                west.read("__strait_state")?.iter().any(|record| record.value.contains("unclean.leader"))
            );
            Ok(())
        })?;
        let look = || {
            let topics = ["orders", "payments"].into_iter();
            let logs = topics.map(|name| Ok((places(&east, name)?, topic::ends(&east.kafka, name)?)));
            let configs = admin::configs(&east.kafka, "orders")?;
            let configs = uncopied.map(|(name, _)| configs.get(name).cloned());
            let group = groups::committed(&east.kafka, "billing", &[("orders", 0)])?;
            anyhow::Ok((
                logs.collect::<Result<Vec<_>>>()?,
                topic::bounds(&east.kafka, "orders")?,
                configs,
                group,
            ))
        };
        let (before, logged) = (look()?, strait.log().len());
        for topic in ["orders", "payments"] {
            admin::delete(&east.kafka, topic)?;
        }
        until("the alarm", || expect(&strait, "status", 0, &["nor 1 other topic", "may have no copy"]))?;
        expect(
            &strait,
            "repair restore (orders|payments) --yes",
            0,
            &["payments 10 0 0", "number is not known"],
        )?;
        let after = look()?;
        ensure!(after == before, "{keys}: {after:?} instead of {before:?}");
        await_protection(&strait)?;
        let log = strait.log().split_off(logged);
        ensure!(!log.contains("ERROR"), "{log}");
    }
    Ok(())
}

#[test]
fn a_stay_at_the_standby_does_not_count_as_lag_in_the_move_back() -> Result<()> {
    let world = World::enter();
    let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    let strait = Strait::start(world.folder(), &plan.with("standby = true"))?;
    await_protection(&strait)?;
    expect(&strait, "move --to west --yes", 0, &["result: passed"])?;
    west.write("payments", "b", 2, false)?;
    await_protection(&strait)?;
    let begun = Instant::now();
    std::thread::scope(|scope| {
        let moving = scope.spawn(|| expect(&strait, "move --to east --yes", 0, &["result: passed"]));
        until("the end of the move", || {
            let seconds = strait.get("/v1/flows/east--west/rpo")?["seconds"].as_f64().unwrap_or(0.0);
            assert!(seconds <= begun.elapsed().as_secs_f64(), "{seconds} s after {:?}", begun.elapsed());
            ensure!(moving.is_finished(), "it is running");
            Ok(())
        })?;
        moving.join().expect("the command")
    })
}

/// The new topic has a partition that the move has never seen, and partitions without records.
#[test]
fn a_move_back_passes_after_a_recopy_of_a_topic_with_more_partitions() -> Result<()> {
    for settings in ["standby = true", "rename = \"identity\""] {
        let world = World::enter();
        let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
        let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
        let strait = Strait::start(world.folder(), &plan.with(settings))?;
        await_protection(&strait)?;
        expect(&strait, "move --to west --yes", 0, &["result: passed"])?;
        await_protection(&strait)?;
        admin::delete(&west.kafka, "payments")?;
        topic::create(&west.kafka, "payments", PARTITIONS + 1, &[])?;
        west.write("payments", "b", 1, false)?;
        until("the stop", || expect(&strait, "status", 0, &["repair recopy west--east payments"]))?;
        expect(&strait, "repair recopy payments --yes", 0, &["__strait_saved.payments"])?;
        await_protection(&strait)?;
        expect(&strait, "move --to east --yes", 0, &["result: passed"])?;
        east.write("payments", "c", 2, false)?;
        await_records(&west, "payments", 3)?;
        ensure!(east.values("payments")?.len() == 3, "{settings}");
        await_protection(&strait)?;
    }
    Ok(())
}

#[test]
fn the_next_step_mends_a_topic_that_is_recreated_while_clients_are_away() -> Result<()> {
    let world = World::enter();
    let (east, west) = (start_east()?, Site::start(OURS, Authorizer::Strict)?);
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    let strait = Strait::start(world.folder(), &plan.with("standby = true"))?;
    await_protection(&strait)?;
    expect(&strait, "move --to west --yes", 0, &["result: passed"])?;
    admin::delete(&west.kafka, "payments")?;
    topic::create(&west.kafka, "payments", PARTITIONS, &[])?;
    west.write("payments", "b", 2, false)?;
    until("the step", || {
        expect(&strait, "status -o json", 0, &["\"strait repair restore west--east payments\""])
    })?;
    expect(&strait, "repair restore payments --yes", 0, &["10 records of payments have new offsets"])?;
    await_protection(&strait)?;
    expect(&strait, "move --to east --yes", 0, &["result: passed"])?;
    ensure!(east.values("payments")?.len() == 12);
    ensure_equal(&east, &west)
}
