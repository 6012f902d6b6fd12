//! Numbers that a run by hand may raise.

/// The number in environment variable `name`, or `default`. Panics on anything else.
pub fn number(name: &str, default: u64) -> u64 {
    match std::env::var(name) {
        Ok(text) => match text.replace('_', "").parse() {
            Ok(number) => number,
            Err(error) => panic!("{name}={text} is not a number: {error}"),
        },
        Err(_) => default,
    }
}

/// Whether `tests/run long` runs this test. That tier has the machine to itself, so it also enforces limits on time.
pub fn is_long() -> bool {
    std::env::var("STRAIT_TIER").is_ok_and(|tier| tier == "long")
}
