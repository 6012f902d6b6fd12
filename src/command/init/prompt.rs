//! Asks a question until its answer is valid.

use std::io::{self, BufRead, Read, Write};

use crate::{Failure, output};

const LONGEST_ANSWER: u64 = 64 << 10;
/// More than a person needs. It stops a script that keeps giving the same answer.
const ATTEMPTS: usize = 20;

/// An error of `read` says what is expected instead.
pub(super) fn ask<T>(
    question: &str,
    default: Option<&str>,
    read: impl Fn(&str) -> Result<T, String>,
) -> Result<T, Failure> {
    let offer = default.map(|default| format!(" [{default}]")).unwrap_or_default();
    for _ in 0..ATTEMPTS {
        write!(io::stderr(), "{question}{offer}: ")?;
        let mut line = String::new();
        if io::stdin().lock().take(LONGEST_ANSWER).read_line(&mut line)? == 0 {
            break;
        }
        let answer = Some(line.trim()).filter(|answer| !answer.is_empty()).or(default);
        match answer.ok_or_else(|| "an answer".to_owned()).and_then(&read) {
            Ok(value) => return Ok(value),
            Err(expected) => output::tell(&format!("  Expected {expected}.")),
        }
    }
    Err(Failure::WrongInput("\nerror: the question was not answered, so nothing was written; in a script, give --source and --target".to_owned()))
}

pub(super) fn ask_yes(question: &str) -> Result<bool, Failure> {
    Ok(ask_one_of(question, &["no", "yes"])? == "yes")
}

/// The first choice is the default. The beginning of a choice is enough.
pub(super) fn ask_one_of(question: &str, choices: &[&'static str]) -> Result<&'static str, Failure> {
    ask(&format!("{question} ({})", choices.join(", ")), choices.first().copied(), |answer| {
        let is_meant = |choice: &&str| choice.to_lowercase().starts_with(&answer.to_lowercase());
        match Vec::from_iter(choices.iter().copied().filter(is_meant)).as_slice() {
            [only] => Ok(*only),
            [] => Err(choices.join(" or ")),
            several => Err(several.join(" or ")),
        }
    })
}
