//! The question before something is lost.

use std::io::{self, BufRead, IsTerminal, Write};

use super::printable;
use crate::Failure;

/// Continues with `--yes` or after a confirmation. Without a terminal `--yes` is required.
pub(crate) fn confirm(what: &str, yes: bool) -> Result<(), Failure> {
    if yes {
        return Ok(());
    }
    let what = printable(what);
    if !io::stdin().is_terminal() {
        return Err(Failure::WrongInput(format!(
            "error: {what}: this needs a confirmation, but there is no terminal to ask on; add --yes to confirm"
        )));
    }
    let mut answer = String::new();
    let asked = write!(io::stderr(), "{what}? [y/N] ").and_then(|()| io::stderr().flush());
    let read = asked.and_then(|()| io::stdin().lock().read_line(&mut answer));
    read.map_err(|error| Failure::Failed(error.into()))?;
    match matches!(answer.trim(), "y" | "Y" | "yes") {
        true => Ok(()),
        false => Err(Failure::Failed(anyhow::anyhow!("nothing was done"))),
    }
}
