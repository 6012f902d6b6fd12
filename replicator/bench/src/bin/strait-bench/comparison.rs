//! The tables of ranges and ratios that the benchmarks of copiers print.

use comfy_table::Table;
use strait_bench::{Comparison, CopierKind, Format, Spread};

use super::mebibytes;

/// Stands for a figure that was not measured.
const ABSENT: &str = "-";

/// A table of each copier's figures, and below it a table of ratios if there are any.
pub(super) fn tables(comparison: &Comparison) -> String {
    let (ranges, ratios) = (ranges(comparison), ratios(comparison));
    if ratios.is_empty() { ranges.to_string() } else { format!("{ranges}\n{ratios}") }
}

fn ranges(comparison: &Comparison) -> Table {
    let mut table = Table::new();
    let copiers = comparison.ranges.iter().map(|ranges| ranges.copier.name());
    table.set_header(["median (minimum to maximum)"].into_iter().chain(copiers));
    let Some(first) = comparison.ranges.first() else { return table };
    for (place, (name, _)) in first.figures.0.iter().enumerate() {
        let number = |value| formatted(name.format, value);
        let cells = comparison.ranges.iter().map(|ranges| range(ranges.figures.0[place].1.as_ref(), number));
        table.add_row([name.label.to_owned()].into_iter().chain(cells));
    }
    table
}

/// If Strait took part, the table has only its ratios. The JSON has all of them.
fn ratios(comparison: &Comparison) -> Table {
    let mut table = Table::new();
    table.set_header(["ratio", "figure", "median (minimum to maximum)", "in each round"]);
    let has_strait = comparison.ranges.iter().any(|ranges| ranges.copier == CopierKind::Strait);
    let number = |ratio: f64| format!("{ratio:.3}");
    for ratios in comparison.ratios.iter().filter(|ratios| !has_strait || ratios.copier == CopierKind::Strait)
    {
        for (name, spread) in &ratios.figures.0 {
            let rounds = spread.iter().flat_map(|spread| &spread.rounds);
            let rounds: Vec<String> =
                rounds.map(|ratio| ratio.map_or_else(|| ABSENT.to_owned(), number)).collect();
            table.add_row([
                format!("{} / {}", ratios.copier, ratios.reference),
                name.label.to_owned(),
                range(spread.as_ref(), number),
                rounds.join(", "),
            ]);
        }
    }
    table
}

pub(super) fn formatted(format: Format, value: f64) -> String {
    match format {
        Format::Decimals(decimals) => format!("{value:.decimals$}"),
        Format::Mebibytes => format!("{:.1}", mebibytes(value)),
    }
}

pub(super) fn range(spread: Option<&Spread>, number: impl Fn(f64) -> String) -> String {
    let Some(spread) = spread else { return ABSENT.to_owned() };
    let text = format!("{} ({} to {})", number(spread.median), number(spread.lowest), number(spread.highest));
    let (measured, all) = (spread.rounds.iter().flatten().count(), spread.rounds.len());
    if measured == all { text } else { format!("{text} in {measured} of {all} rounds") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_says_how_many_rounds_measured_it() {
        let number = |value: f64| format!("{value:.1}");
        let mut spread =
            Spread { median: 2.0, lowest: 1.0, highest: 3.0, rounds: vec![Some(3.0), Some(1.0)] };
        assert_eq!(range(Some(&spread), number), "2.0 (1.0 to 3.0)");
        spread.rounds.push(None);
        assert_eq!(range(Some(&spread), number), "2.0 (1.0 to 3.0) in 2 of 3 rounds");
        assert_eq!(range(None, number), "-");
    }
}
