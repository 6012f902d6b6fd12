//! The range of each figure over the rounds, and of its ratio between two copiers within the same round.

use serde::{Serialize, Serializer};

use crate::copier::CopierKind;
use crate::rounds::{Measured, copiers_of};
use crate::statistics::median;

/// The copiers that the others are compared with.
const REFERENCES: [CopierKind; 5] =
    [CopierKind::Mm2Tuned, CopierKind::Floor, CopierKind::Baseline, CopierKind::Mm2, CopierKind::Mm2Eos];

/// A number that a benchmark reads from the result of each turn.
pub(crate) struct Figure<T> {
    name: FigureName,
    has_ratio: bool,
    read: fn(&T) -> Option<f64>,
}

/// How a figure appears in the output.
#[derive(Clone, Copy, Debug)]
pub struct FigureName {
    /// Its name in the JSON.
    pub key: &'static str,
    /// Its name in a table.
    pub label: &'static str,
    pub format: Format,
}

/// How a table shows a figure.
#[derive(Clone, Copy, Debug)]
pub enum Format {
    Decimals(usize),
    /// The figure counts bytes.
    Mebibytes,
}

/// The ranges and ratios of all copiers.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Comparison {
    pub ranges: Vec<Ranges>,
    pub ratios: Vec<Ratios>,
}

/// The figures of one copier.
#[derive(Clone, Debug, Serialize)]
pub struct Ranges {
    pub copier: CopierKind,
    #[serde(flatten)]
    pub figures: Spreads,
}

/// The figures of a copier, divided by those of the reference in the same round.
#[derive(Clone, Debug, Serialize)]
pub struct Ratios {
    pub copier: CopierKind,
    pub reference: CopierKind,
    #[serde(flatten)]
    pub figures: Spreads,
}

/// Each figure with its spread, or with `None` if no round measured it.
#[derive(Clone, Debug)]
pub struct Spreads(pub Vec<(FigureName, Option<Spread>)>);

/// The values of a figure in the rounds that measured it.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Spread {
    pub median: f64,
    pub lowest: f64,
    pub highest: f64,
    /// The value in each round, or `None` where the round did not measure it.
    pub rounds: Vec<Option<f64>>,
}

impl<T> Figure<T> {
    pub(crate) const fn new(
        key: &'static str,
        label: &'static str,
        format: Format,
        read: fn(&T) -> Option<f64>,
    ) -> Self {
        Self { name: FigureName { key, label, format }, has_ratio: false, read }
    }

    /// Also compares this figure between copiers.
    pub(crate) const fn with_ratio(self) -> Self {
        Self { has_ratio: true, ..self }
    }

    fn value(&self, measured: &[Measured<T>], copier: CopierKind, round: u32) -> Option<f64> {
        let turn = measured.iter().find(|turn| turn.copier == copier && turn.round == round)?;
        (self.read)(&turn.result).filter(|value| value.is_finite())
    }
}

impl Comparison {
    /// Summarizes the turns of `rounds` rounds. A copier may lack a turn in some of them.
    pub(crate) fn new<T>(measured: &[Measured<T>], rounds: u32, figures: &[Figure<T>]) -> Self {
        let mut copiers = copiers_of(measured);
        copiers.sort_unstable();
        let ranges = copiers.iter().map(|&copier| {
            let figures =
                Spreads::new(figures.iter(), rounds, |figure, round| figure.value(measured, copier, round));
            Ranges { copier, figures }
        });
        let mut ratios = Vec::new();
        for reference in REFERENCES.into_iter().filter(|reference| copiers.contains(reference)) {
            for &copier in copiers.iter().filter(|copier| **copier != reference) {
                let compared = figures.iter().filter(|figure| figure.has_ratio);
                let figures = Spreads::new(compared, rounds, |figure, round| {
                    Some(figure.value(measured, copier, round)? / figure.value(measured, reference, round)?)
                });
                ratios.push(Ratios { copier, reference, figures });
            }
        }
        Self { ranges: ranges.collect(), ratios }
    }
}

impl Spreads {
    fn new<'a, T: 'a>(
        figures: impl Iterator<Item = &'a Figure<T>>,
        rounds: u32,
        value: impl Fn(&Figure<T>, u32) -> Option<f64>,
    ) -> Self {
        let spread = |figure: &Figure<T>| Spread::new((1..=rounds).map(|round| value(figure, round)));
        Self(figures.map(|figure| (figure.name, spread(figure))).collect())
    }
}

impl Serialize for Spreads {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, spread)| (name.key, spread)))
    }
}

impl Spread {
    /// The result of a division by zero counts as not measured.
    pub(crate) fn new(rounds: impl IntoIterator<Item = Option<f64>>) -> Option<Self> {
        let rounds: Vec<_> =
            rounds.into_iter().map(|value| value.filter(|value| value.is_finite())).collect();
        let values = || rounds.iter().flatten().copied();
        let (lowest, highest) = (values().reduce(f64::min)?, values().reduce(f64::max)?);
        let median = median(values())?;
        Some(Self { median, lowest, highest, rounds })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use CopierKind::{Floor, Strait};

    const FIGURES: [Figure<f64>; 2] = [
        Figure::new("cpu", "CPU", Format::Decimals(1), |value: &f64| Some(*value)).with_ratio(),
        Figure::new("absent", "absent", Format::Decimals(1), |_| None),
    ];

    fn compare(turns: &[(u32, CopierKind, f64)]) -> Comparison {
        let measured: Vec<_> =
            turns.iter().map(|&(round, copier, result)| Measured { round, copier, result }).collect();
        Comparison::new(&measured, 3, &FIGURES)
    }

    fn first(figures: &Spreads) -> &Spread {
        figures.0[0].1.as_ref().unwrap()
    }

    #[test]
    fn a_spread_covers_only_the_rounds_that_measured_the_figure() {
        let rounds = vec![Some(3.0), None, Some(1.0), Some(8.0)];
        assert_eq!(
            Spread::new(rounds.clone()),
            Some(Spread { median: 3.0, lowest: 1.0, highest: 8.0, rounds })
        );
        assert_eq!(Spread::new([None, Some(f64::NAN), Some(f64::INFINITY)]), None);
    }

    #[test]
    fn a_ratio_pairs_the_turns_of_one_round() {
        let comparison = compare(&[
            (1, Strait, 6.0),
            (1, Floor, 2.0),
            (2, Floor, 8.0),
            (2, Strait, 4.0),
            (3, Strait, 5.0),
            (3, Floor, 4.0),
        ]);
        let [ratios] = &comparison.ratios[..] else { panic!("{comparison:?}") };
        assert_eq!((ratios.copier, ratios.reference, ratios.figures.0.len()), (Strait, Floor, 1));
        let rounds = vec![Some(3.0), Some(0.5), Some(1.25)];
        assert_eq!(first(&ratios.figures), &Spread { median: 1.25, lowest: 0.5, highest: 3.0, rounds });
        assert_eq!(first(&comparison.ranges[0].figures).rounds, [Some(6.0), Some(4.0), Some(5.0)]);
    }

    #[test]
    fn what_was_not_measured_is_not_zero() {
        let comparison =
            compare(&[(1, Strait, 6.0), (1, Floor, 0.0), (2, Floor, 8.0), (3, Strait, 5.0), (3, Floor, 4.0)]);
        assert_eq!(first(&comparison.ratios[0].figures).rounds, [None, None, Some(1.25)]);
        assert_eq!(first(&comparison.ranges[0].figures).lowest, 5.0);
        assert_eq!(comparison.ranges[0].figures.0[1].1, None);
    }
}
