//! The daemon with one flow that has the default settings, apart from equal topic names.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::process::{Process, free_address};
use crate::site::Site;
use crate::wait;

pub(crate) const FLOW: &str = "east--west";

pub(crate) struct Daemon {
    executable: PathBuf,
    folder: PathBuf,
    address: String,
    agent: ureq::Agent,
    pub(crate) process: Process,
}

impl Daemon {
    pub(crate) fn start(executable: &Path, folder: &Path, [east, west]: [&Site; 2]) -> Result<Self> {
        let address = free_address()?;
        let configuration = format!(
            "[http]\nlisten = {address:?}\n[clusters.east]\nbootstrap = [{:?}]\n[clusters.west]\nbootstrap = [{:?}]\n\
             [[flows]]\nsource = \"east\"\ntarget = \"west\"\ntopics = [\"orders-.*\"]\nrename = \"identity\"\n",
            east.address, west.address
        );
        fs::write(folder.join("strait.toml"), configuration)?;
        let agent = ureq::Agent::config_builder()
            .proxy(None)
            .http_status_as_error(false)
            .timeout_global(Some(wait::LIMIT));
        let process = spawn(executable, folder)?;
        Ok(Self {
            executable: executable.into(),
            folder: folder.into(),
            address,
            agent: agent.build().into(),
            process,
        })
    }

    pub(crate) fn start_again(&mut self) -> Result<()> {
        self.process = spawn(&self.executable, &self.folder)?;
        Ok(())
    }

    pub(crate) fn get(&self, route: &str) -> Result<Vec<u8>> {
        body_of(route, self.agent.get(format!("http://{}{route}", self.address)).call()?)
    }

    pub(crate) fn json(&self, route: &str) -> Result<Value> {
        Ok(serde_json::from_slice(&self.get(route)?)?)
    }

    /// Waits until this process has copied so many records.
    pub(crate) async fn wait_copied(&self, records: u64) -> Result<()> {
        wait::until("the copy", async || {
            let flow = self.json(&format!("/v1/flows/{FLOW}"))?;
            ensure!(
                flow["records_total"].as_u64() >= Some(records),
                "{records} records are expected: {flow}"
            );
            Ok(())
        })
        .await
    }

    /// Moves the clients as soon as Strait accepts that, and returns the operation once it has passed.
    pub(crate) async fn move_to(&self, cluster: &str) -> Result<Value> {
        let route = format!("/v1/flows/{FLOW}/move?reason=measurement");
        let begun: Value = wait::until("readiness", async || {
            let response = self
                .agent
                .post(format!("http://{}{route}", self.address))
                .send_json(json!({ "to": cluster }))?;
            Ok(serde_json::from_slice(&body_of(&route, response)?)?)
        })
        .await?;
        let id = begun["id"].as_str().context("the operation has no id")?;
        let mut report =
            wait::until("the report", async || self.json(&format!("/v1/flows/{FLOW}/reports/{id}"))).await?;
        ensure!(report["result"] == "passed", "{}: {:#}", report["findings"]["gaps"], report["operation"]);
        Ok(report["operation"].take())
    }
}

fn spawn(executable: &Path, folder: &Path) -> Result<Process> {
    Process::start(
        Command::new(executable).arg("replicate").arg("--config").arg(folder.join("strait.toml")),
        &folder.join("daemon.log"),
    )
}

fn body_of(route: &str, mut response: ureq::http::Response<ureq::Body>) -> Result<Vec<u8>> {
    let body = response.body_mut().with_config().limit(u64::MAX).read_to_vec()?;
    ensure!(
        response.status().is_success(),
        "{route}: {} {}",
        response.status(),
        String::from_utf8_lossy(&body)
    );
    Ok(body)
}
