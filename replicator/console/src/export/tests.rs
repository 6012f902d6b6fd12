use super::*;

const MINUTE_MS: i64 = 60_000;
const WHOLE_HOUR: u64 = (1 << 60) - 1;

fn pair(hours: impl IntoIterator<Item = (i64, Hour)>) -> PairRpo {
    PairRpo {
        clusters: ["east", "west"].map(str::to_owned),
        hours: hours.into_iter().collect(),
        target_ms: 60_000,
    }
}

fn export(minutes: Range<i64>, pair: PairRpo) -> Export {
    Export {
        period_ms: minutes.start * MINUTE_MS..minutes.end * MINUTE_MS,
        pairs: vec![pair],
        ..Export::default()
    }
}

#[test]
fn the_minutes_without_a_measurement_are_named() {
    let hours = [(1, WHOLE_HOUR), (2, WHOLE_HOUR - 0b110)]
        .map(|(number, measured)| (number, Hour { measured, ..Hour::default() }));
    for (minutes, expected) in [
        (60..121, "Strait knows of nothing that is missing"),
        (0..60, "no RPO of east and west for any part of the period."),
        (0..120, "no RPO of east and west before 1970-01-01 01:00:00."),
        (0..185, "no RPO of east and west before 1970-01-01 01:00:00, or for 7 minutes since then."),
        (90..122, "no RPO of east and west for 1 minute of the period."),
    ] {
        let page = export(minutes, pair(hours)).document();
        assert!(page.contains(expected), "no {expected:?} in {page}");
    }
}

#[test]
fn a_year_has_a_bar_for_each_day_and_lists_an_outage_across_two_hours_once() {
    let mut pair =
        pair((0..365 * 24).map(|number| (number, Hour { measured: WHOLE_HOUR, missed: 0, worst_ms: 400 })));
    pair.hours.insert(30, Hour { measured: WHOLE_HOUR, missed: 0b11 << 58, worst_ms: 120_000 });
    pair.hours.insert(31, Hour { measured: WHOLE_HOUR, missed: 0b111, worst_ms: 300_000 });
    let page = export(0..365 * 24 * 60, pair).document();
    assert_eq!([r#"class="within""#, r#"class="missed""#].map(|bar| page.matches(bar).count()), [364, 1]);
    let row = "<td><time>1970-01-02 06:58:00</time></td><td><time>1970-01-02 07:03:00</time></td><td>5 min</td><td>5 min 0 s</td>";
    assert!(page.contains(row) && page.contains("525,600 minutes of 525,600"), "{page}");
}

#[test]
fn the_whole_history_begins_with_its_first_entry() {
    let mut export = export(0..200, pair([(2, Hour { measured: 0b110, ..Hour::default() })]));
    export.begin_with_first_entry();
    assert_eq!(export.period_ms.start, 121 * MINUTE_MS);
}

#[test]
fn texts_stay_text() {
    let text = || "<script>\u{202e}".to_owned();
    let facts = vec![(text(), text())];
    let page = Export {
        instance: text(),
        version: "<script>".to_owned(),
        events: vec![Event {
            kind: EventKind::Drill,
            at_ms: 0,
            title: text(),
            result: "failed",
            facts: facts.clone(),
        }],
        calls: vec![Call { at_ms: 0, caller: text(), request: text(), answer: "<script>".to_owned(), facts }],
        lacks: vec![Lack::Cluster { alias: text(), flow: text() }],
        ..export(0..1, PairRpo { clusters: [text(), text()], ..PairRpo::default() })
    }
    .document();
    assert!(
        page.contains("&lt;script&gt;") && !page.contains("<script") && !page.contains('\u{202e}'),
        "{page}"
    );
}
