//! The help of `strait flow`, with its subcommands in groups, which clap can't do itself.

use std::fmt::Write as _;

use clap::{Command, Subcommand};

const GROUPS: [(&str, &[&str]); 6] = [
    ("Watch the copy", &["list", "describe", "topics", "lag", "wait", "losses", "verify"]),
    (
        "Watch groups and other synced metadata",
        &["groups", "group", "configs", "acls", "client-quotas", "scram-users", "checkpoints", "heartbeats"],
    ),
    ("Configure", &["config", "create", "update", "delete", "topic"]),
    ("Control", &["pause", "resume", "restart", "limit"]),
    ("Prepare for a failover", &["readiness", "rehearse", "run-drill", "drill"]),
    (
        "Fail over and back",
        &["promote", "failover", "reverse", "failback", "active", "operation", "approve", "abort", "report"],
    ),
];

/// A subcommand that is in no group is listed at the end, so that none is ever missing.
pub(super) fn template<A: Subcommand>() -> String {
    let flow = A::augment_subcommands(Command::new("flow"));
    let mut left: Vec<&Command> = flow.get_subcommands().filter(|command| !command.is_hide_set()).collect();
    let width = left.iter().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut list = String::new();
    let mut add = |heading: &str, commands: Vec<&Command>| {
        if !commands.is_empty() {
            let _ = writeln!(list, " {heading}");
        }
        for command in commands {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let aliases = command.get_visible_aliases().collect::<Vec<_>>().join(", ");
            let aliases = if aliases.is_empty() { aliases } else { format!(" [alias: {aliases}]") };
            let _ = writeln!(list, "  {:width$}  {about}{aliases}", command.get_name());
        }
        list.push('\n');
    };
    for (heading, names) in GROUPS {
        let take =
            |name: &&str| Some(left.remove(left.iter().position(|command| command.get_name() == *name)?));
        add(heading, names.iter().filter_map(take).collect());
    }
    add("Other", left);
    format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\nCommands:\n{}\n\nOptions:\n{{options}}",
        list.trim_end()
    )
}
