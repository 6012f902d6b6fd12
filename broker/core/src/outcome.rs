//! What a coordinator gives for a request that changes its state.

/// A response, to be sent when the records of the effects are written.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct Outcome<T, E> {
    pub response: T,
    pub effects: E,
}

impl<T, E: Default> Outcome<T, E> {
    /// A response without effects.
    pub fn only(response: T) -> Self {
        Self { response, effects: E::default() }
    }
}
