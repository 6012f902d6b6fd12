//! Markers that end transactions.

use strait_wire::batch::{
    Compression, ControlKind, ControlRecord, Entry, closed_batches, control_record, marker_in,
};

use crate::generate::raw::{RawBatch, RawRecord};

const TRANSACTIONAL_CONTROL: i16 = 1 << 4 | 1 << 5;

fn marker(key: Option<&[u8]>, value: Option<&[u8]>) -> Option<ControlRecord> {
    let record =
        RawRecord { key: key.map(<[u8]>::to_vec), value: value.map(<[u8]>::to_vec), ..RawRecord::default() };
    let batch = RawBatch { attributes: TRANSACTIONAL_CONTROL, records: vec![record], ..RawBatch::default() };
    let mut entries = closed_batches(batch.bytes(Compression::None).into());
    let Some(Ok(Entry::Closed(batch))) = entries.next() else { panic!("no batch") };
    assert!(batch.header().attributes.is_control() && batch.header().attributes.is_transactional());
    control_record(&batch).ok()
}

#[test]
fn markers_tell_how_a_transaction_ended() {
    let value = [0, 0, 0, 0, 0, 9];
    let expected = |kind| Some(ControlRecord { kind, coordinator_epoch: 9 });
    assert_eq!(marker(Some(&[0, 0, 0, 0]), Some(&value)), expected(ControlKind::Abort));
    assert_eq!(marker(Some(&[0, 0, 0, 1]), Some(&value)), expected(ControlKind::Commit));
    assert_eq!(marker(Some(&[0, 0, 0, 2]), Some(&value)), expected(ControlKind::Other(2)));
    // Later versions may append fields to key and value.
    assert_eq!(marker(Some(&[0, 1, 0, 1, 7]), Some(&[0, 1, 0, 0, 0, 9, 5])), expected(ControlKind::Commit));
    let without_epoch = ControlRecord { kind: ControlKind::Commit, coordinator_epoch: -1 };
    assert_eq!(marker(Some(&[0, 0, 0, 1]), None), Some(without_epoch));
}

#[test]
fn a_control_batch_without_a_marker_is_refused() {
    assert_eq!(marker(None, None), None);
    assert_eq!(marker(Some(&[0, 0, 0]), None), None);
}

#[test]
fn neither_data_nor_an_emptied_control_batch_has_a_marker() {
    let commit = RawRecord { key: Some(vec![0, 0, 0, 1]), ..RawRecord::default() };
    for (attributes, records, kind) in [
        (TRANSACTIONAL_CONTROL, vec![commit.clone()], Some(ControlKind::Commit)),
        (TRANSACTIONAL_CONTROL, Vec::new(), None),
        (0, vec![commit], None),
    ] {
        let batch = RawBatch { attributes, records, ..RawBatch::default() };
        let mut entries = closed_batches(batch.bytes(Compression::None).into());
        let Some(Ok(Entry::Closed(batch))) = entries.next() else { panic!("no batch") };
        assert_eq!(marker_in(&batch).expect("a readable batch").map(|marker| marker.kind), kind);
    }
}
