//! Commands of `strait` in the folder of a test.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use strait_cluster_tests::binary;
use strait_cluster_tests::mixed::MixedCluster;

pub(crate) fn login(user: &str) -> String {
    let users = "user_admin=\"secret\" user_backup=\"secret\" user_nobody=\"secret\"";
    format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{user}\" password=\"secret\" {users};"
    )
}

pub(crate) struct Commands {
    pub(crate) folder: PathBuf,
}

impl Commands {
    /// Writes a file for `--command-config` under the name of each user.
    pub(crate) fn new(folder: &Path, cluster: &MixedCluster) -> Result<Self> {
        for user in ["admin", "backup", "nobody"] {
            let (addresses, login) = (cluster.controller_addresses(), login(user));
            let security = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN";
            fs::write(
                folder.join(user),
                format!("bootstrap.servers={addresses}\n{security}\nsasl.jaas.config={login}"),
            )?;
        }
        Ok(Self { folder: folder.to_owned() })
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(binary::path());
        command.args(line.split_whitespace()).current_dir(&self.folder).stdin(Stdio::null());
        command
    }

    /// The command must end with this code and print this text. Gives its standard output.
    pub(crate) fn expect(&self, line: &str, code: i32, text: &str) -> Result<String> {
        let output = self.command(line).output()?;
        let printed = String::from_utf8(output.stdout)?;
        let all = printed.clone() + &String::from_utf8(output.stderr)?;
        ensure!(
            output.status.code() == Some(code) && all.contains(text),
            "{line}: not {code} with `{text}` but {}: {all}",
            output.status
        );
        if code != 0 {
            println!("{line}\n{all}");
        }
        Ok(printed)
    }

    pub(crate) fn rows(&self, line: &str) -> Result<Vec<Value>> {
        Ok(serde_json::from_str(&self.expect(&format!("{line} -o json"), 0, "")?)?)
    }

    /// One value of `strait tools metadata show`.
    pub(crate) fn summary(&self, options: &str, name: &str) -> Result<Value> {
        let rows = self.rows(&format!("tools metadata show {options}"))?;
        Ok(rows.iter().find(|row| row["name"] == name).context("no such row")?["value"].clone())
    }
}
