//! Operations and drills between two clusters. Each file names its variables.

// With Java's client and librdkafka.
mod applications;
// Loss and replay of reports, counted again.
mod counts;
// Each kind of drill, by its command.
mod drills;
