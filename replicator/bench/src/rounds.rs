//! The turns that copiers take: unmeasured rounds that warm up the brokers, and then measured rounds in alternating order.

use std::time::Duration;

use serde::Serialize;
use tokio::time::Instant;
use tracing::info;

use crate::copier::CopierKind;
use crate::error::BenchError;

/// How often each copier runs.
#[derive(Clone, Copy, Debug)]
pub struct Rounds {
    /// The number of measured rounds.
    pub count: u32,
    /// One unmeasured round runs first, and more follow until this time has passed. `None` if the brokers are already warm.
    pub warm_up: Option<Duration>,
}

/// One run of one copier.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Turn {
    pub(crate) copier: CopierKind,
    /// Counts from 1, separately for the warm-up and for the measured rounds.
    pub(crate) round: u32,
    pub(crate) is_warm_up: bool,
}

/// The result of a turn in a measured round.
#[derive(Clone, Debug, Serialize)]
pub struct Measured<T> {
    pub round: u32,
    /// The result, or the object around it, names the copier in the JSON.
    #[serde(skip)]
    pub copier: CopierKind,
    #[serde(flatten)]
    pub result: T,
}

impl Rounds {
    /// The same measured rounds for brokers that earlier rounds have warmed up.
    pub(crate) fn without_warm_up(self) -> Self {
        Self { warm_up: None, ..self }
    }

    /// Gives each copier one turn in each round. All copiers take part in the warm-up, because each of them uses other
    /// code of the brokers, which their JVMs have to compile.
    pub(crate) async fn run<T>(
        self,
        copiers: &[CopierKind],
        mut take_turn: impl AsyncFnMut(Turn) -> Result<T, BenchError>,
    ) -> Result<Vec<Measured<T>>, BenchError> {
        let (copiers, begun) = (distinct(copiers.iter().copied()), Instant::now());
        let mut round = 0;
        while self.warm_up.is_some_and(|least| round == 0 || begun.elapsed() < least) {
            round += 1;
            info!(round, "warming up the brokers with a round whose results are discarded");
            for copier in order(&copiers, round + 1) {
                take_turn(Turn { copier, round, is_warm_up: true }).await?;
            }
        }
        let mut measured = Vec::new();
        for round in 1..=self.count {
            info!(round, rounds = self.count, "starting a measured round");
            for copier in order(&copiers, round) {
                let result = take_turn(Turn { copier, round, is_warm_up: false }).await?;
                measured.push(Measured { round, copier, result });
            }
        }
        Ok(measured)
    }
}

impl Turn {
    /// Differs between the turns of a copier, so that each turn gets its own topics.
    pub(crate) fn name(self) -> String {
        format!("{}{}", if self.is_warm_up { "warm" } else { "round" }, self.round)
    }
}

impl<T> Measured<T> {
    /// The same turn with another result.
    pub(crate) fn with<U>(&self, result: U) -> Measured<U> {
        Measured { round: self.round, copier: self.copier, result }
    }
}

/// The given order in odd rounds and its reverse in even ones, so that every pair runs in both orders.
pub(crate) fn order<T: Copy>(contenders: &[T], round: u32) -> Vec<T> {
    let mut order = contenders.to_vec();
    if round.is_multiple_of(2) {
        order.reverse();
    }
    order
}

/// The copiers in the order of their first turns.
pub(crate) fn copiers_of<T>(measured: &[Measured<T>]) -> Vec<CopierKind> {
    distinct(measured.iter().map(|turn| turn.copier))
}

/// The results of one copier, in the order of the rounds.
pub(crate) fn results_of<T>(measured: &[Measured<T>], copier: CopierKind) -> Vec<&T> {
    measured.iter().filter(|turn| turn.copier == copier).map(|turn| &turn.result).collect()
}

fn distinct(copiers: impl Iterator<Item = CopierKind>) -> Vec<CopierKind> {
    let mut distinct = Vec::new();
    for copier in copiers {
        if !distinct.contains(&copier) {
            distinct.push(copier);
        }
    }
    distinct
}

#[cfg(test)]
mod tests {
    use super::*;
    use CopierKind::{Floor, Strait};

    const ONE_WARM_UP: Rounds = Rounds { count: 3, warm_up: Some(Duration::ZERO) };

    /// The names of all turns, and of those whose results were kept.
    async fn turns(rounds: Rounds, copiers: &[CopierKind]) -> (String, String) {
        let mut all = Vec::new();
        let take_turn = async |turn: Turn| {
            let name = format!("{}:{}", turn.name(), turn.copier);
            all.push(name.clone());
            Ok(name)
        };
        let measured = rounds.run(copiers, take_turn).await.unwrap();
        let kept: Vec<String> = measured.into_iter().map(|turn| turn.result).collect();
        (all.join(" "), kept.join(" "))
    }

    #[test]
    fn every_second_round_reverses_the_order() {
        let orders = [1, 2, 3].map(|round| order(&['a', 'b', 'c'], round));
        assert_eq!(orders, [['a', 'b', 'c'], ['c', 'b', 'a'], ['a', 'b', 'c']]);
    }

    #[tokio::test]
    async fn every_copier_warms_up_the_brokers_before_any_is_measured() {
        let (all, kept) = turns(ONE_WARM_UP, &[Strait, Floor]).await;
        assert_eq!(kept, "round1:strait round1:floor round2:floor round2:strait round3:strait round3:floor");
        assert_eq!(all, format!("warm1:floor warm1:strait {kept}"));
    }

    #[tokio::test]
    async fn warm_brokers_get_only_measured_rounds_and_a_copier_runs_once_in_each() {
        let (all, _) = turns(ONE_WARM_UP.without_warm_up(), &[Strait, Strait]).await;
        assert_eq!(all, "round1:strait round2:strait round3:strait");
    }

    #[tokio::test]
    async fn the_warm_up_is_repeated_until_its_time_has_passed() {
        let (least, begun) = (Duration::from_millis(20), Instant::now());
        let rounds = Rounds { count: 1, warm_up: Some(least) };
        let measured = rounds.run(&[Strait], async |_| Ok(begun.elapsed())).await.unwrap();
        assert!(measured[0].result >= least, "{measured:?}");
    }

    #[tokio::test]
    async fn a_failure_in_the_warm_up_fails_the_benchmark() {
        let take_turn =
            async |turn: Turn| if turn.is_warm_up { Err(BenchError::DriverEnded) } else { Ok(()) };
        assert!(ONE_WARM_UP.run(&[Strait], take_turn).await.is_err());
    }
}
