//! One answer to "am I protected?". The daemon gathers [`facts`], and [`Health::of`] judges them. `strait status`, REST, the console and the
//! alerts all show the result, and have no rules of their own for what needs attention.

// What the daemon knows.
pub mod facts;
// How current a copy is, and what it lacks.
mod copy;
// The problems of one flow.
mod flow_problems;
// The problems of a gateway's clients.
mod gateway;
// The answer.
mod health;
// Why a copy is further behind than its target allows.
mod lag;
// The problems and steps that follow from moves.
mod moves;
// An operation that has not ended.
mod operation;
// Where the clients of each topic work.
mod placement;
// What can be wrong.
mod problem;
// What to do next.
mod step;
// Numbers and sentences.
mod text;
// The facts of several workers.
mod workers;
// Situations with their answers.
#[cfg(test)]
mod tests;

pub use copy::{CopyState, Loss, TopicCopy};
pub use health::{Health, Protection, Verdict};
pub use moves::SPLIT_BRAIN_MS;
pub use operation::RunningOperation;
pub use problem::{Code, Problem, Severity};
pub use step::{Action, NextStep, Section};
pub use text::time as timestamp;
pub use workers::ShardFacts;
