//! Estimates what a pattern costs to compile, so that an expensive one is refused before any work is done.
//!
//! The unit is about one state of the automaton: a character costs 1, and a counted repetition multiplies what it repeats.

use super::PatternError;

/// For one pattern. A list of 10,000 topic names in one pattern stays below it.
const MAX_PATTERN_COST: u64 = 250_000;
/// For all patterns of a configuration together.
pub const MAX_TOTAL_PATTERN_COST: u64 = 5_000_000;
/// Compiling even an empty pattern takes as long as this many states.
const BASE_COST: u64 = 50;
/// A dot or a negated class has states for every length of UTF-8.
const ANY_CHARACTER_COST: u64 = 10;
/// A Unicode class such as `\p{L}` has hundreds of ranges.
const UNICODE_CLASS_COST: u64 = 1_000;

/// A group that is still open.
#[derive(Clone, Copy, Default)]
struct Group {
    before_last: u64,
    /// The item that a repetition would apply to.
    last: u64,
}

impl Group {
    fn total(self) -> u64 {
        self.before_last.saturating_add(self.last)
    }

    fn push(&mut self, cost: u64) {
        *self = Self { before_last: self.total(), last: cost };
    }
}

/// The estimated cost of any text, whether or not it is a valid pattern.
pub fn pattern_cost(pattern: &str) -> u64 {
    let (mut group, mut outer) = (Group::default(), Vec::new());
    let mut rest = pattern;
    while let Some(letter) = take_letter(&mut rest) {
        match letter {
            '(' => outer.push(std::mem::take(&mut group)),
            ')' => {
                let inner = group.total();
                group = outer.pop().unwrap_or_default();
                group.push(inner.max(1));
            }
            '{' => match take_count(&mut rest) {
                Some(count) => group.last = group.last.saturating_mul(count.max(1)),
                None => group.push(1),
            },
            '*' | '+' | '?' => group.last = group.last.saturating_add(1),
            '[' => group.push(take_class(&mut rest)),
            '\\' => group.push(take_escape(&mut rest)),
            '.' => group.push(ANY_CHARACTER_COST),
            _ => group.push(1),
        }
    }
    outer.into_iter().chain([group]).map(Group::total).fold(BASE_COST, u64::saturating_add)
}

pub(super) fn check(pattern: &str) -> Result<(), PatternError> {
    let cost = pattern_cost(pattern);
    if cost <= MAX_PATTERN_COST {
        return Ok(());
    }
    let reason = format!(
        "the pattern is too complex: it expands to about {cost} characters, and the limit is \
         {MAX_PATTERN_COST}; use `+` or `*` instead of large repetition counts"
    );
    Err(PatternError { pattern: pattern.to_owned(), reason })
}

fn take_letter(rest: &mut &str) -> Option<char> {
    let mut letters = rest.chars();
    let letter = letters.next()?;
    *rest = letters.as_str();
    Some(letter)
}

/// The largest number of a repetition such as `{1,249}`, after its opening brace.
fn take_count(rest: &mut &str) -> Option<u64> {
    let end = rest.find(|letter: char| !letter.is_ascii_digit() && letter != ',')?;
    let after = rest[end..].strip_prefix('}')?;
    let numbers = rest[..end].split(',').filter(|number| !number.is_empty());
    let count = numbers.map(|number| number.parse().unwrap_or(u64::MAX)).max()?;
    *rest = after;
    Some(count)
}

/// The cost of an escape, after its backslash.
fn take_escape(rest: &mut &str) -> u64 {
    match take_letter(rest) {
        Some('p' | 'P') => {
            let inside = rest.strip_prefix('{').unwrap_or_default();
            let end = inside.find(|letter: char| !letter.is_ascii_alphabetic()).unwrap_or(inside.len());
            let (name, after) = inside.split_at(end);
            if let Some(after) = after.strip_prefix('}') {
                *rest = after;
            }
            if super::POSIX_CLASSES.contains(&name) { ANY_CHARACTER_COST } else { UNICODE_CLASS_COST }
        }
        Some('W' | 'D' | 'S') => ANY_CHARACTER_COST,
        _ => 1,
    }
}

/// The cost of a class, after its opening bracket.
fn take_class(rest: &mut &str) -> u64 {
    let (mut cost, mut depth) = (1, 1_usize);
    while depth > 0 {
        match take_letter(rest) {
            None => break,
            Some('[') => depth += 1,
            Some(']') => depth -= 1,
            Some('\\') => cost += take_escape(rest),
            Some('^') => cost += ANY_CHARACTER_COST,
            Some(letter) => cost += u64::from(!letter.is_ascii()),
        }
    }
    cost
}

#[cfg(test)]
mod tests {
    use super::super::full_match;
    use super::*;

    #[test]
    fn ordinary_patterns_are_cheap_and_match_as_in_java() {
        for (pattern, name, is_match) in [
            (r"[\w.-]{1,249}", "orders.eu-1", true),
            (r"[\w.-]{1,249}", "größe", false),
            (r"[\w-.]+", "a-b.c", true),
            (r"team1\.[\w.-]{1,100}", "team1.orders", true),
            (r"\d{4}\D\S\W", "2026-a.", true),
            (r"\d", "٣", false),
            (r"[^\w]\s", "é ", true),
            (r"\\w", r"\w", true),
            (r"\p{Alnum}{1,249}", "a1", true),
            (r"\p{L}+", "größe", true),
            (r".{1,249}", "größe", true),
        ] {
            assert!(pattern_cost(pattern) < 3_000, "{pattern} costs {}", pattern_cost(pattern));
            let regex = full_match(pattern).expect(pattern);
            assert_eq!(regex.is_match(name).expect("decided"), is_match, "{pattern} {name}");
        }
    }

    #[test]
    fn an_expensive_pattern_is_refused_without_being_compiled() {
        let long = "a".repeat(300_000);
        for pattern in
            ["((a{100}){100}){100}", r"\p{L}{1,999}", "a{99999999999999999999}", "a{999}?{999}", &long]
        {
            let reason = full_match(pattern).expect_err("refused").reason;
            assert!(reason.contains("the limit is 250000"), "{reason}");
        }
    }

    #[test]
    fn any_text_has_a_cost() {
        for text in ["", "\\", "[", "(((", ")))", "{", "{,}", r"\p", r"\p{", "é{é}", r"[\"] {
            assert!(pattern_cost(text) >= BASE_COST, "{text}");
        }
    }
}
