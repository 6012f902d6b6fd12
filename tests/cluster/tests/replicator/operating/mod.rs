//! An operator's everyday commands, with `strait broker` as the clusters.

mod drift;
mod everyday;
mod lapsed_lease;
mod parted_logs;
mod plan;
mod stranded;

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use anyhow::{Result, ensure};
use serde_json::Value;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::wait::{Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{binary, numbered, ports, topic, wait};

/// Two clusters, of which east has ten records in `orders`, and a daemon whose file a test writes itself.
struct Site {
    east: Kafka,
    west: Kafka,
    port: u16,
    daemon: Option<Child>,
    world: World,
}

impl Site {
    fn new() -> Self {
        let [east, west] = [(); 2].map(|()| Kafka::start(OURS).expect("a broker"));
        topic::create(&east, "orders", 2, &[]).expect("a topic");
        numbered::fill(&east, "orders", "record", 0..10);
        Self { east, west, port: ports::free(), daemon: None, world: World::enter() }
    }

    /// With the flow `east--west` running on these lines of TOML.
    fn running(flow: &str) -> Self {
        let mut site = Self::new();
        site.write("", flow);
        site.start(&[]);
        site.wait_for("status flows -o csv", "east--west,running");
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.world.folder().join(name)
    }

    /// `top` has dotted keys, and `flow` the keys of `east--west`.
    fn write(&self, top: &str, flow: &str) {
        let (east, west) = (self.east.address(), self.west.address());
        self.write_file(&format!(
            "{top}\nclusters.east.bootstrap = \"{east}\"\nclusters.west.bootstrap = \"{west}\"\n\
             [[flows]]\n# The main flow.\nsource = \"east\"\ntarget = \"west\"\n{flow}\n"
        ));
    }

    fn write_file(&self, text: &str) {
        fs::write(self.path("strait.toml"), format!("http.listen = \"127.0.0.1:{}\"\n{text}", self.port))
            .expect("written");
    }

    fn command(&self) -> Command {
        let mut command = Command::new(binary::path());
        command.current_dir(self.world.folder()).stdin(Stdio::null());
        command.env("STRAIT_ADDRESS", format!("http://127.0.0.1:{}", self.port));
        command
    }

    /// Starts the daemon, in place of one that runs.
    fn start(&mut self, options: &[&str]) {
        self.stop();
        let mut command = self.command();
        command.env_remove("STRAIT_ADDRESS").args(["replicate", "--config", "strait.toml"]).args(options);
        let log = File::create(self.path("strait.log")).expect("a log");
        self.daemon = Some(command.stderr(log).spawn().expect("a daemon"));
        self.wait_for("status flows -o csv", "id,state");
    }

    fn stop(&mut self) {
        if let Some(mut daemon) = self.daemon.take() {
            Command::new("kill").arg(daemon.id().to_string()).status().expect("a signal");
            daemon.wait().expect("its end");
        }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.path("strait.log")).unwrap_or_default()
    }

    /// The exit code, standard output and standard error of a command whose arguments have no spaces.
    fn run(&self, line: &str) -> (Option<i32>, String, String) {
        let output = self.command().args(line.split(' ')).output().expect("it runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        (output.status.code(), text(&output.stdout), text(&output.stderr))
    }

    /// Asserts the exit code, and that the command printed these texts. Returns its standard output.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, texts: &[&str]) -> String {
        let (found, out, error) = self.run(line);
        let said = format!("{out}{error}");
        assert!(
            found == Some(code) && texts.iter().all(|text| said.contains(text)),
            "{line}: {found:?}\n{said}"
        );
        out
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.expect(&format!("{line} -o json"), 0, &[])).expect("JSON")
    }

    fn wait_for(&self, line: &str, text: &str) {
        until(&format!("`{text}` from {line}"), || {
            let (_, out, error) = self.run(line);
            ensure!(out.contains(text) || error.contains(text), "{out}{error}");
            Ok(())
        });
    }

    fn wait_for_records(&self, remote: &str, count: i64) {
        until(&format!("{count} records in {remote}"), || {
            let values = numbered::values(&self.west, remote)?;
            ensure!(values == numbered::expected("record", 0..count), "{values:?}");
            Ok(())
        });
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        self.stop();
        if std::thread::panicking() {
            eprintln!("log of strait:\n{}", self.log());
        }
    }
}

fn until(what: &str, check: impl Fn() -> Result<()>) {
    wait::until(what, HANG, || check().map(Attempt::Done)).expect("the state");
}
