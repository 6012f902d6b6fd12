//! The bytes that earlier releases stored, and what they become.

use bytes::Bytes;
use strait_wire::ids::Uuid;

use crate::copy::{
    Alignment, EmptiedTarget, LateRange, LeftPosition, NoticedLoss, Truncation, TruncationKind,
};
use crate::state_record::{Key, State, StateRecordError, StoredPosition, Value};

/// A position of version 1 whose list has these entries after the sequence of the cluster `c1`.
fn position_bytes(entries: &[(&str, i32)]) -> Vec<u8> {
    let mut bytes = b"\0\x01\x02\0\0\0\0\0\0\0\x03".to_vec();
    bytes.extend([0x11; 16]);
    bytes.extend(b"\0\0\0\x07\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0\xf0");
    bytes.extend([0, 1 + entries.len() as u8]);
    for (name, value) in [("c1", 255)].iter().chain(entries) {
        bytes.extend([&[name.len() as u8], name.as_bytes(), &value.to_be_bytes()].concat());
    }
    bytes.extend(b"\x02\xab\xcd");
    bytes
}

/// What [`position_bytes`] are without further entries.
fn plain() -> StoredPosition {
    StoredPosition {
        generation: 3,
        source_topic_id: Uuid([0x11; 16]),
        leader_epoch: 7,
        source_offset: 256,
        target_offset: 240,
        sequences: vec![("c1".to_owned(), 255)],
        map: Bytes::from_static(&[0xab, 0xcd]),
        ..StoredPosition::default()
    }
}

#[test]
fn each_entry_among_the_sequences_becomes_its_field_and_is_stored_again() {
    let lost = |lost_from, short_end, at_source| StoredPosition {
        noticed_loss: NoticedLoss { lost_from, short_end, at_source },
        ..plain()
    };
    let truncated = |kind| lost(None, None, Some(Truncation { offset: 1 << 40, leader_epoch: -1, kind }));
    let emptied = |emptied| StoredPosition { emptied: Some(emptied), ..plain() };
    let aligned = |alignment| StoredPosition { alignment: Some(Box::new(alignment)), ..plain() };
    let table = [
        (vec![], plain()),
        (
            vec![("#to:east.orders", 1)],
            StoredPosition { remote_topic: Some("east.orders".into()), ..plain() },
        ),
        (vec![("#accepted:256", 0)], plain()),
        (
            vec![("#shift", 9), ("#filter", -4)],
            StoredPosition { sequence_shift: 9, filter_hash: -4, ..plain() },
        ),
        (vec![("#marker", 1)], plain()),
        (
            vec![("#stretch", 1)],
            StoredPosition { layout: crate::copy::Layout::default().encode(&[])[..].into(), ..plain() },
        ),
        (vec![("#outlives", 1)], StoredPosition { outlives_source: true, ..plain() }),
        (vec![("#lost:0", 1), ("#short:7", 1)], lost(Some(0), Some(7), None)),
        (vec![("#shortened:1099511627776:-1", 1)], truncated(TruncationKind::Shortened)),
        (vec![("#shortened-earlier:1099511627776:-1", 1)], truncated(TruncationKind::ShortenedEarlier)),
        (vec![("#replaced:1099511627776:-1", 1)], truncated(TruncationKind::Replaced)),
        (vec![("#replaced-earlier:1099511627776:-1", 1)], truncated(TruncationKind::ReplacedEarlier)),
        (vec![("#refill:300", 1)], emptied(EmptiedTarget::RefillBetween(0, 300))),
        (vec![("#refill:3-9", 1)], emptied(EmptiedTarget::RefillBetween(3, 9))),
        (vec![("#unreturned:7", 1)], emptied(EmptiedTarget::ReportUntil(7))),
        (vec![("#same", 1)], aligned(Alignment::default())),
        (
            vec![("#same", 1), ("#padding", 1)],
            aligned(Alignment { is_padding: true, ..Alignment::default() }),
        ),
        (
            [
                "#same",
                "#no-fillers",
                "#padded:5:900",
                "#late:0:22:21",
                "#late:30:32:-2",
                "#copy:8",
                "#left:6:7",
            ]
            .map(|name| (name, 1))
            .to_vec(),
            aligned(Alignment {
                is_padding: false,
                has_no_fillers: true,
                padded: Some((5, 900)),
                late: vec![
                    LateRange { first_offset: 0, last_offset: 22, shift: 21 },
                    LateRange { first_offset: 30, last_offset: 32, shift: -2 },
                ],
                last_copy: Some(8),
                left_position: Some(LeftPosition { source_offset: 6, sequence: 7 }),
            }),
        ),
    ];
    for (entries, expected) in table {
        let expected = Value::Position(expected);
        assert_eq!(Value::decode(position_bytes(&entries)).as_ref(), Ok(&expected), "{entries:?}");
        assert_eq!(Value::decode(expected.encode()), Ok(expected));
    }
}

#[test]
fn a_position_of_version_0_has_no_map() {
    let mut bytes = position_bytes(&[]);
    bytes[1] = 0;
    bytes.truncate(bytes.len() - 3);
    assert_eq!(Value::decode(bytes), Ok(Value::Position(StoredPosition { map: Bytes::new(), ..plain() })));
}

#[test]
fn an_owner_of_version_0_has_the_same_fields() {
    let owner = Value::Owner { instance: "pod-0".to_owned(), generation: 9 };
    assert_eq!(Value::decode(b"\0\0\x03\x05pod-0\0\0\0\0\0\0\0\x09"), Ok(owner));
}

const POSITION_KEY: &[u8] = b"\0\0\x02\x04a--b\x02c1\x06orders\0\0\0\x01";
const NOTE_KEY: &[u8] = b"\x01\0\x0c\x04a--b\x1ddocument/pair-refill/orders#0";

fn note_bytes(json: &str) -> Vec<u8> {
    [&[1, 0, 0x0c, json.len() as u8], json.as_bytes(), &[0; 10]].concat()
}

/// The state after these records of the log.
fn read(records: &[(&[u8], Option<&[u8]>)]) -> Result<Vec<(Key, Value)>, StateRecordError> {
    let mut state = State::default();
    for (key, value) in records {
        if let Some((key, value)) = state.read(Key::decode(key)?, *value)? {
            state.apply(key, value);
        }
    }
    Ok(state.iter().map(|(key, value)| (key.clone(), value.clone())).collect())
}

#[test]
fn the_note_of_a_refill_becomes_a_part_of_the_positions_of_its_time() {
    let (old, new) = (position_bytes(&[]), Value::Position(plain()).encode());
    let (old, new) = ((POSITION_KEY, Some(&old[..])), (POSITION_KEY, Some(&new[..])));
    let note = note_bytes(r#"{"topic":"orders","until":{"0":7,"1":300}}"#);
    let other = note_bytes(r#"{"topic":"orders","until":{"0":7}}"#);
    let (note, other, removed) =
        ((NOTE_KEY, Some(&note[..])), (NOTE_KEY, Some(&other[..])), (NOTE_KEY, None));
    let key = Key::decode(POSITION_KEY).expect("a key");
    for (records, end) in [
        (vec![note, old], 300),
        (vec![old, note], 300),
        (vec![other, old], 0),
        (vec![note, removed, old], 0),
        (vec![note, old, new], 0),
    ] {
        let expected = vec![(key.clone(), Value::Position(plain().refilling(0..end)))];
        assert_eq!(read(&records), Ok(expected), "{records:?}");
    }
    assert!(State::must_read(&Key::decode(NOTE_KEY).expect("a key")));
    assert_eq!(read(&[(NOTE_KEY, Some(&note_bytes("[]")))]), Err(StateRecordError::DamagedDocument));
}

#[test]
fn a_note_in_the_cache_applies_to_the_positions_that_follow_in_the_log() {
    let mut state = State::default();
    state.restore(NOTE_KEY, &note_bytes(r#"{"topic":"orders","until":{"1":300}}"#)).expect("a note");
    let key = Key::decode(POSITION_KEY).expect("a key");
    let refilling = Value::Position(plain().refilling(0..300));
    assert_eq!(state.read(key.clone(), Some(&position_bytes(&[]))), Ok(Some((key, Some(refilling)))));
}

#[test]
fn a_producer_id_under_the_name_of_its_shard_gets_a_key_of_its_own() {
    let value = b"\0\0\x01\0\0\0\0\0\0\x0f\xa1\0\x02\x02t1";
    for (key, name) in [
        (&b"\0\0\x05\x04a--b\x02c1"[..], "a--b~0~4001"),
        (b"\0\0\x05\x09a--b#3/12\x02c1", "a--b#3/12~0~4001"),
        (b"\0\0\x05\x0ba--b~1~4001\x02c1", "a--b~1~4001"),
        (b"\0\0\x01\x04a--b\x02c1", "a--b"),
    ] {
        let records = read(&[(key, Some(value))]).expect("a producer id");
        assert!(matches!(&records[..], [(Key::Producer { flow, .. }, _)] if flow == name), "{records:?}");
    }
}
