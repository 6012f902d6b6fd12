//! A measured value over the last half to whole minute, as Kafka's clients sample theirs (`SampledStat` with two windows of 30 s).

/// Kafka's `metrics.sample.window.ms`.
const WINDOW_MS: i64 = 30_000;

#[derive(Clone, Copy, Debug)]
struct Window {
    began_ms: i64,
    count: u64,
    sum: f64,
    least: f64,
    most: f64,
}

/// The two newest windows, and the last value.
#[derive(Clone, Copy, Debug, Default)]
pub struct Samples {
    windows: [Option<Window>; 2],
    last: f64,
}

/// What samples come to.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sampled {
    pub last: f64,
    pub least: f64,
    pub most: f64,
    pub average: f64,
    pub sum_per_second: f64,
}

impl Samples {
    pub fn add(&mut self, value: f64, now_ms: i64) {
        self.last = value;
        let fresh = Window { began_ms: now_ms, count: 0, sum: 0.0, least: value, most: value };
        let [newest, older] = &mut self.windows;
        if newest.is_some_and(|window| now_ms >= window.began_ms + WINDOW_MS) {
            *older = newest.take();
        }
        let window = newest.get_or_insert(fresh);
        window.count += 1;
        window.sum += value;
        window.least = window.least.min(value);
        window.most = window.most.max(value);
    }

    /// Nothing where nothing was measured lately.
    pub fn sampled(&self, now_ms: i64) -> Option<Sampled> {
        let is_recent = |window: &&Window| now_ms < window.began_ms + 2 * WINDOW_MS;
        let recent = || self.windows.iter().flatten().filter(is_recent);
        let began_ms = recent().map(|window| window.began_ms).min()?;
        let sum: f64 = recent().map(|window| window.sum).sum();
        let count: u64 = recent().map(|window| window.count).sum();
        // As Kafka's `Rate`: of at least one whole window, so that the first value is no peak.
        let seconds = (now_ms - began_ms).max(WINDOW_MS) as f64 / 1_000.0;
        Some(Sampled {
            last: self.last,
            least: recent().map(|window| window.least).fold(f64::INFINITY, f64::min),
            most: recent().map(|window| window.most).fold(f64::NEG_INFINITY, f64::max),
            average: sum / count as f64,
            sum_per_second: sum / seconds,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_count_for_two_windows() {
        let mut samples = Samples::default();
        assert_eq!(samples.sampled(0), None);
        samples.add(30.0, 0);
        samples.add(60.0, 10_000);
        let expected = Sampled { last: 60.0, least: 30.0, most: 60.0, average: 45.0, sum_per_second: 3.0 };
        assert_eq!(samples.sampled(10_000), Some(expected));
        samples.add(10.0, 40_000);
        let expected =
            Sampled { last: 10.0, least: 10.0, most: 60.0, average: 100.0 / 3.0, sum_per_second: 2.0 };
        assert_eq!(samples.sampled(50_000), Some(expected));
        let least_and_most = |sampled: Sampled| (sampled.least, sampled.most);
        assert_eq!(samples.sampled(80_000).map(least_and_most), Some((10.0, 10.0)));
        assert_eq!(samples.sampled(100_000), None);
    }
}
