use proptest::prelude::*;
use strait_wire::batch::{BatchBuilder, ClosedBatch, Compression, Stamp};
use strait_wire::ids::Uuid;
use strait_wire::metadata_record::*;

use super::*;

fn id(number: u8) -> Uuid {
    Uuid([number; 16])
}

fn topic(number: u8) -> MetadataRecord {
    TopicRecord { name: format!("t{number}"), topic_id: id(number) }.into()
}

fn partition(topic: u8, partition_id: i32) -> PartitionRecord {
    PartitionRecord {
        topic_id: id(topic),
        partition_id,
        replicas: vec![1, 2],
        isr: vec![1, 2],
        leader: 1,
        leader_epoch: 0,
        partition_epoch: 0,
        ..Default::default()
    }
}

fn change(topic: u8, partition_id: i32) -> PartitionChangeRecord {
    PartitionChangeRecord { topic_id: id(topic), partition_id, ..Default::default() }
}

fn feature(name: &str, feature_level: i16) -> MetadataRecord {
    FeatureLevelRecord { name: name.to_owned(), feature_level }.into()
}

fn config(topic: u8, name: &str, value: Option<&str>) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: TOPIC_RESOURCE,
        resource_name: format!("t{topic}"),
        name: name.to_owned(),
        value: value.map(str::to_owned),
    })
}

fn broker(number: u8) -> MetadataRecord {
    let end_points = vec![BrokerEndpoint { name: "INNER".to_owned(), ..Default::default() }];
    RegisterBrokerRecord {
        broker_id: number.into(),
        fenced: false,
        end_points,
        log_dirs: vec![id(number)],
        ..Default::default()
    }
    .into()
}

/// Two brokers and one partition, then these records.
fn image(records: &[MetadataRecord]) -> ClusterImage {
    let mut image = ClusterImage::default();
    let first = [feature("metadata.version", 30), broker(1), broker(2), topic(1), partition(1, 0).into()];
    first.iter().chain(records).for_each(|record| image.replay(record.clone()).expect("replayed"));
    image
}

fn load(loader: &mut MetadataLoader, records: &[MetadataRecord]) -> Result<(), LoadError> {
    let mut builder = BatchBuilder::new(Compression::None, 0);
    for record in records {
        builder.push(0, None, Some(&record.encode(record.max_version()).expect("encoded")), &[]);
    }
    let batch = builder.finish(Stamp::NONE, 0).expect("a batch").assign(loader.end().offset, 1);
    loader.load(&ClosedBatch::new(batch.segments.concat().into()).expect("a batch"))
}

#[test]
fn a_transaction_is_visible_whole_or_not_at_all() {
    let begin = || MetadataRecord::from(BeginTransactionRecord::default());
    let mut loader = MetadataLoader::default();
    for (records, offset, topics) in [
        (vec![topic(1), begin(), topic(2)], 0, 1),
        (vec![topic(3)], 0, 1),
        (vec![EndTransactionRecord {}.into(), begin(), topic(4)], 4, 3),
        (vec![AbortTransactionRecord::default().into()], 7, 3),
        (vec![topic(4)], 8, 4),
    ] {
        load(&mut loader, &records).expect("loaded");
        assert_eq!((loader.image().offset(), loader.image().topics().count()), (offset, topics));
    }
    for wrong in [
        [begin(), begin()],
        [topic(5), EndTransactionRecord {}.into()],
        [topic(5), topic(1)],
        [topic(5), change(5, 0).into()],
    ] {
        assert_eq!(load(&mut loader.clone(), &wrong).expect_err("refused").offset, 10);
    }
}

#[test]
fn epochs_rise_as_at_the_controller() {
    let eligible = PartitionChangeRecord { eligible_leader_replicas: Some(vec![2]), ..change(1, 0) };
    for (records, epochs) in [
        (vec![PartitionChangeRecord { isr: Some(vec![1]), ..change(1, 0) }.into()], (0, 1)),
        (vec![PartitionChangeRecord { leader: 1, ..change(1, 0) }.into()], (1, 1)),
        (vec![ClearElrRecord::default().into()], (0, 0)),
        (vec![eligible.into(), ClearElrRecord::default().into()], (0, 2)),
    ] {
        let image = image(&records);
        let partition = image.partition(id(1), 0).expect("a partition");
        assert_eq!((partition.leader_epoch, partition.partition_epoch), epochs, "{records:?}");
    }
}

#[test]
fn violations_are_named() {
    assert_eq!(check_invariants(&image(&[])), Violations::default());
    for (record, is_error, text) in [
        (partition(1, 2).into(), true, "is missing partition 1"),
        (topic(2), true, "is missing partition 0"),
        (PartitionRecord { isr: vec![2], ..partition(1, 0) }.into(), true, "leader is not in the ISR"),
        (
            PartitionRecord { isr: vec![1, 3], ..partition(1, 0) }.into(),
            true,
            "ISR contains a broker that is not in the replica list",
        ),
        (
            PartitionRecord { directories: vec![id(1), id(9)], ..partition(1, 0) }.into(),
            false,
            "of broker 2 is offline",
        ),
        (
            UnregisterBrokerRecord { broker_id: 2, broker_epoch: 0 }.into(),
            false,
            "broker 2 is not registered",
        ),
        (config(1, "retention.ms", Some("long")), false, "retention.ms"),
        (config(2, "retention.ms", Some("1")), false, "does not exist"),
    ] {
        let found = check_invariants(&image(&[record]));
        assert!(
            if is_error { &found.errors } else { &found.warnings }.concat().contains(text),
            "{text}: {found:?}"
        );
    }
}

#[test]
fn after_a_restore_only_the_last_leader_can_lead_and_nothing_repeats() {
    for (level, isr, eligible) in [(0, vec![1], None), (1, vec![], Some(vec![1]))] {
        let restored = restored_image(&image(&[feature("eligible.leader.replicas.version", level)]), 10)
            .expect("restored");
        let partition = restored.partition(id(1), 0).expect("a partition");
        assert_eq!((partition.leader, partition.leader_epoch, &partition.isr), (NO_LEADER, 10, &isr));
        assert_eq!(partition.eligible_leader_replicas, eligible);
        assert_eq!(
            (restored.offset(), restored.epoch(), restored.next_producer_id()),
            (999_999, 10, 1_000_000)
        );
        assert!(restored.brokers().values().all(|broker| broker.fenced));
        assert_eq!(restored_image(&restored, i32::MAX).err(), Some(RestoreError::Overflow));
    }
}

#[test]
fn obstacles_keep_new_brokers_out_and_let_members_restart() {
    let new = Applicant {
        node_id: 7,
        listeners: [("INNER".to_owned(), 0)].into(),
        inter_broker_listener: "INNER".to_owned(),
        ..Default::default()
    };
    let member = Applicant { node_id: 2, directory_id: Some(id(2)), ..new.clone() };
    assert_eq!([new.check(&image(&[])), member.check(&image(&[]))].concat(), []);
    let tiered = config(1, "remote.storage.enable", Some("true"));
    for (applicant, record, is_blocking, text) in [
        (&new, feature("metadata.version", 21), true, "upgrade --feature metadata.version=25"),
        (&member, feature("metadata.version", 34), true, "newer version"),
        (&new, feature("future.version", 1), true, "downgrade --feature future.version=0"),
        (&new, tiered.clone(), true, "such as t1"),
        (&member, tiered, false, "such as t1"),
        (
            &Applicant { node_id: 2, ..new.clone() },
            FenceBrokerRecord { id: 2, epoch: 0 }.into(),
            false,
            "would start empty",
        ),
        (
            &Applicant { listeners: [("INNER".to_owned(), 1)].into(), ..new.clone() },
            topic(2),
            true,
            "INNER:PLAINTEXT",
        ),
        (&Applicant { now_ms: 60_000, ..new.clone() }, topic(2), false, "by 60 s"),
    ] {
        let found = applicant.check(&image(&[record]));
        assert!(
            matches!(&found[..], [one] if one.is_blocking == is_blocking && one.to_string().contains(text)),
            "{text}: {found:?}"
        );
    }
}

fn any_record() -> impl Strategy<Value = MetadataRecord> {
    (0..8, 1..4_u8, 0..3).prop_map(|(kind, number, index)| match kind {
        0 => topic(number),
        1 => RemoveTopicRecord { topic_id: id(number) }.into(),
        2 => partition(number, index).into(),
        3 => PartitionChangeRecord { last_known_elr: Some((0..index).collect()), ..change(number, 0) }.into(),
        4 => config(number, "retention.ms", (index > 0).then_some("1")),
        5 => AccessControlEntryRecord { id: id(number), ..Default::default() }.into(),
        6 => ClientQuotaRecord { remove: index == 0, value: number.into(), ..Default::default() }.into(),
        _ => DelegationTokenRecord { token_id: number.to_string(), ..Default::default() }.into(),
    })
}

proptest! {
    #[test]
    fn changes_digests_and_snapshots_agree(records in prop::collection::vec(any_record(), 0..20)) {
        let mut new = image(&[]);
        for record in records {
            let old = new.clone();
            let is_refused = new.replay(record).is_err();
            prop_assert_eq!(new.has_contents_of(&old), new.digest() == old.digest());
            prop_assert!(!is_refused || new.has_contents_of(&old));
            for TopicChange { topic, partitions } in new.changes_since(&old).topics {
                for (index, partition) in &topic.partitions {
                    prop_assert_eq!(partitions.contains(index), old.partition(topic.id, *index) != Some(partition));
                }
            }
        }
        let batches = snapshot_batches(write_snapshot(&new, None)?.into())?;
        prop_assert!(read_snapshot(&batches, LogPosition::default())?.has_contents_of(&new));
    }
}

#[test]
fn an_unregistered_controller_leaves_the_image() {
    let register = |controller_id| {
        MetadataRecord::from(RegisterControllerRecord { controller_id, ..Default::default() })
    };
    let unregister = |controller_id| MetadataRecord::from(UnregisterControllerRecord { controller_id });
    let mut loader = MetadataLoader::default();
    load(&mut loader, &[register(4), register(5)]).expect("loaded");
    load(&mut loader, &[unregister(5), unregister(6)]).expect("loaded");
    assert_eq!(loader.image().controllers().keys().collect::<Vec<_>>(), [&4]);
}

#[test]
fn levels_and_restrictions_of_a_newer_kafka_are_reported() {
    let known =
        image(&[feature("metadata.version", 33), config(1, "max.decompressed.message.bytes", Some("5"))]);
    assert_eq!((check_invariants(&known), Applicant::check_restrictions(&known)), Default::default());

    let acl = |number, host: &str, operation| AccessControlEntryRecord {
        id: id(number),
        resource_type: 2,
        resource_name: "t1".to_owned(),
        pattern_type: 3,
        principal: "User:eve".to_owned(),
        host: host.to_owned(),
        operation,
        permission_type: 2,
    };
    let entity = vec![EntityData { entity_type: "user".to_owned(), entity_name: None }];
    let newer = image(&[
        feature("metadata.version", 34),
        topic(2),
        config(1, "max.headers", Some("1")),
        config(2, "max.headers", Some("2")),
        config(2, "compression.type", Some("brotli")),
        acl(1, "10.0.0.0/8", 3).into(),
        acl(2, "10.0.0.0/99", 3).into(),
        acl(3, "*", 99).into(),
        ClientQuotaRecord { entity, key: "record_rate".to_owned(), value: 1.0, remove: false }.into(),
    ]);
    assert!(check_invariants(&newer).warnings[0].starts_with("metadata.version=34 is too new"));
    let findings = Applicant::check_restrictions(&newer);
    let parts = [
        "compression.type=brotli",
        "(2 topics, such as t1)",
        "10.0.0.0/99",
        "operation is unknown",
        "record_rate",
    ];
    assert_eq!(findings.len(), parts.len(), "{findings:?}");
    for part in parts {
        assert!(
            findings.iter().any(|finding| !finding.is_blocking && finding.problem.contains(part)),
            "{part}"
        );
    }
}
