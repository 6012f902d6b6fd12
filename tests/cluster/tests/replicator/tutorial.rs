//! Runs docs/tutorial.md from its own text, with free ports in place of those that it names.

use std::env;
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::{World, repository};
use strait_cluster_tests::{binary, ports};

/// A reader would repeat these commands until a server has started or a sync has happened. They change nothing before that.
const REPEATED: [&str; 4] = ["tools topic create", "check", "flow wait", "status"];

/// A command that the tutorial runs in the background. Dropping it kills it.
struct Background(Child);

impl Drop for Background {
    fn drop(&mut self) {
        if let Err(error) = self.0.kill().and_then(|()| self.0.wait()) {
            eprintln!("a background command: {error}");
        }
    }
}

struct Shell<'a> {
    folder: &'a Path,
    daemon: String,
}

impl Shell<'_> {
    fn command(&self, line: &str) -> Result<Command> {
        let binary = binary::path();
        let path = format!("{}:{}", binary.parent().context("a folder")?.display(), env::var("PATH")?);
        let mut command = Command::new("sh");
        command.args(["-c", line]).current_dir(self.folder).stdin(Stdio::null());
        command.env("PATH", path).env("STRAIT_ADDRESS", &self.daemon);
        Ok(command)
    }

    /// Runs a command that has to succeed and to print these lines in this order.
    fn run(&self, line: &str, shown: &[&str]) -> Result<()> {
        let output = self.command(&format!("exec 2>&1; {line}"))?.output()?;
        let printed = String::from_utf8_lossy(&output.stdout);
        ensure!(output.status.success(), "`{line}` ended with {}:\n{printed}", output.status);
        let mut rest = &*printed;
        for text in shown {
            rest = rest
                .split_once(text)
                .with_context(|| format!("`{line}` did not print `{text}`:\n{printed}"))?
                .1;
        }
        Ok(())
    }
}

#[test]
fn the_tutorial_works_as_it_is_written() -> Result<()> {
    let world = World::enter();
    let [east, west, daemon] = [(); 3].map(|()| format!("127.0.0.1:{}", ports::free()));
    let text = fs::read_to_string(repository().join("docs/tutorial.md"))?;
    let text = text.replace("127.0.0.1:19092", &east).replace("127.0.0.1:19192", &west);
    let shell = Shell { folder: world.folder(), daemon: format!("http://{daemon}") };
    let (mut background, mut commands) = (Vec::new(), 0);
    for block in text.split("```").skip(1).step_by(2) {
        if let Some(file) = block.strip_prefix("toml\n") {
            fs::write(world.folder().join("strait.toml"), format!("{file}\n[http]\nlisten = '{daemon}'\n"))?;
            continue;
        }
        for step in block.split("\n$ ").skip(1) {
            let lines: Vec<&str> = step.lines().collect();
            let (line, shown) = lines.split_first().context("a command")?;
            if let Some(line) = line.strip_suffix('&') {
                background.push(Background(shell.command(&format!("exec {line}"))?.spawn()?));
            } else if REPEATED.iter().any(|command| line.starts_with(&format!("strait {command}"))) {
                wait::until(line, HANG, || shell.run(line, shown).map(Attempt::Done))?;
            } else {
                shell.run(line, shown)?;
            }
            commands += 1;
        }
    }
    ensure!(commands > 15, "only {commands} commands were found");
    Ok(())
}
