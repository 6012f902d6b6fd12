//! Converts the records that earlier releases stored, when they are read. No other code knows these forms, and nothing writes them.

// Positions of the versions 0 and 1.
mod position;
#[cfg(test)]
mod tests;

pub(super) use position::position;
