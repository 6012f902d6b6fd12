//! The phases of a partition. Every failure leads back to `Recovering`, and only the target's end leads to `Running`.

use super::in_flight::InFlight;
use super::window::Window;

/// A phase, with the state that ends with it. The batches in flight pass from each phase to the next.
#[derive(Debug)]
pub(super) enum Phase {
    Recovering(Recovery),
    Running(Box<Window>),
    /// Nothing happens until a person acts.
    Stopped(InFlight),
}

impl Phase {
    pub(super) fn window(&self) -> Option<&Window> {
        if let Self::Running(window) = self { Some(window) } else { None }
    }

    pub(super) fn window_mut(&mut self) -> Option<&mut Window> {
        if let Self::Running(window) = self { Some(window) } else { None }
    }

    pub(super) fn in_flight(&self) -> &InFlight {
        match self {
            Self::Recovering(Recovery { in_flight, .. }) | Self::Stopped(in_flight) => in_flight,
            Self::Running(window) => &window.in_flight,
        }
    }

    pub(super) fn in_flight_mut(&mut self) -> &mut InFlight {
        match self {
            Self::Recovering(Recovery { in_flight, .. }) | Self::Stopped(in_flight) => in_flight,
            Self::Running(window) => &mut window.in_flight,
        }
    }

    /// Replaces the phase by one that inherits its batches in flight.
    pub(super) fn change(&mut self, next: impl FnOnce(InFlight) -> Self) {
        *self = next(std::mem::take(self.in_flight_mut()));
    }
}

/// Waits for the batches in flight and for its time, and then reads the target's end.
#[derive(Debug)]
pub(super) struct Recovery {
    in_flight: InFlight,
    read_at_ms: u64,
    step: Step,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    BackingOff,
    WaitingForLateRequests,
    Reading,
}

impl Recovery {
    pub(super) fn at(read_at_ms: u64, in_flight: InFlight) -> Self {
        Self { in_flight, read_at_ms, step: Step::BackingOff }
    }

    /// No earlier request can reach the target after `read_at_ms`.
    pub(super) fn after_late_requests(read_at_ms: u64, in_flight: InFlight) -> Self {
        Self { in_flight, read_at_ms, step: Step::WaitingForLateRequests }
    }

    pub(super) fn waits_for_late_requests(&self) -> bool {
        self.step == Step::WaitingForLateRequests
    }

    /// Whether the target's end is to be read now.
    pub(super) fn poll(&mut self, now_ms: u64) -> bool {
        let is_due = self.step != Step::Reading && self.in_flight.is_empty() && now_ms >= self.read_at_ms;
        if is_due {
            self.step = Step::Reading;
        }
        is_due
    }

    pub(super) fn check_invariants(&self) {
        assert!(
            self.step != Step::Reading || self.in_flight.is_empty(),
            "the target's end is read with nothing in flight"
        );
    }
}
