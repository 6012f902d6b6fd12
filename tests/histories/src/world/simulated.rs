//! Strait's broker, daemon and gateway as processes of the simulated kernel, with the brokers' logs in memory.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use strait_broker::Settings;
use strait_broker_log::Store;
use strait_broker_log::store::faulty::FaultyStore;
use strait_gateway::GatewayOptions;
use strait_replicator::status::DaemonStatus;
use strait_replicator::{DaemonOptions, HookEvent, ProcessLog};
use tempfile::TempDir;
use tokio::sync::Notify;

use super::Machines;
use super::files::{Addresses, broker_properties, gateway_file, parse_daemon_file, temporary_folder};
use crate::history::{Disk, Process, Setup, Signal, Site, Topic};

/// A broker's logs, and the real folder in which it keeps its ids.
struct Image {
    logs: FaultyStore,
    folder: PathBuf,
}

impl Image {
    fn copy(&self) -> Self {
        Self { logs: self.logs.copy(), folder: self.folder.clone() }
    }
}

/// All simulated processes write to one log, whose filter is that of `--log`. A daemon can therefore only pretend to change it.
struct SharedLog;

impl ProcessLog for SharedLog {
    fn initial_filter(&self) -> String {
        "info".to_owned()
    }

    fn check_filter(&self, filter: &str) -> Result<(), String> {
        tracing_subscriber::EnvFilter::try_new(filter).map(drop).map_err(|error| error.to_string())
    }

    fn set_filter(&self, filter: &str) -> Result<(), String> {
        self.check_filter(filter)
    }

    fn recent_lines(&self) -> Vec<String> {
        Vec::new()
    }
}

struct Running {
    process: strait_kernel::Process,
    terminate: Arc<Notify>,
}

pub(crate) struct Simulated {
    setup: Setup,
    addresses: Addresses,
    folder: TempDir,
    /// Counts the disks, so that each has a folder and a seed of its own.
    disks_made: u64,
    disks: BTreeMap<Site, Image>,
    /// In the order in which they were taken.
    snapshots: BTreeMap<Site, Vec<Image>>,
    files: BTreeMap<usize, Arc<Mutex<String>>>,
    running: BTreeMap<Process, Running>,
    heard: Arc<Mutex<Vec<HookEvent>>>,
}

impl Simulated {
    pub(crate) fn new(setup: &Setup, addresses: Addresses) -> Result<Self> {
        let folder = temporary_folder()?;
        let (disks, snapshots, files, running, heard) = Default::default();
        Ok(Self {
            setup: setup.clone(),
            addresses,
            folder,
            disks_made: 0,
            disks,
            snapshots,
            files,
            running,
            heard,
        })
    }

    fn image(&mut self, site: Site, disk: Disk) -> Result<Image> {
        let snapshots = self.snapshots.get(&site).map_or(&[][..], Vec::as_slice);
        let image = match disk {
            Disk::Whole | Disk::Shorter | Disk::Without(_) => self.disks.remove(&site),
            Disk::Snapshot => snapshots.last().map(Image::copy),
            Disk::Empty => snapshots.first().map(Image::copy),
            Disk::Rebuilt => {
                self.disks_made += 1;
                let folder = self.folder.path().join(self.disks_made.to_string());
                Some(Image { logs: FaultyStore::new(self.disks_made), folder })
            }
        };
        let Image { logs, folder } = image.with_context(|| format!("{site} has no such disk"))?;
        match disk {
            Disk::Shorter => lose_ends(&logs, &folder)?,
            Disk::Without(topic) => {
                for entry in
                    logs.list(&folder)?.iter().filter(|entry| Topic::named(&entry.name) == Some(topic))
                {
                    logs.remove_folder(&folder.join(&entry.name))?;
                }
                // Kafka begins such a log at offset 0 again, whereas Strait's broker would continue after its checkpoint.
                drop(logs.remove(&folder.join("recovery-point-offset-checkpoint")));
            }
            _ => {}
        }
        Ok(Image { logs, folder })
    }

    /// Runs the future that `main` returns on a runtime like that of the real executable.
    fn spawn<F>(&mut self, id: Process, main: impl FnOnce(Arc<Notify>) -> F + Send + 'static)
    where
        F: Future<Output = Result<()>>,
    {
        let terminate = Arc::new(Notify::new());
        let notified = Arc::clone(&terminate);
        let process = strait_kernel::Process::spawn(&id.to_string(), move || {
            let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
            if let Err(error) = runtime.expect("a runtime").block_on(main(notified)) {
                eprintln!("{id} ended with an error: {error:#}");
            }
        });
        self.running.insert(id, Running { process, terminate });
    }

    fn running(&self, process: Process) -> Result<&Running> {
        self.running.get(&process).with_context(|| format!("{process} was never started"))
    }
}

impl Machines for Simulated {
    fn start_broker(&mut self, site: Site, disk: Disk) -> Result<()> {
        let image = self.image(site, disk)?;
        // The threads of a killed broker never close their lock file, so the next one gets a new file.
        let lock = image.folder.join(".lock");
        if lock.exists() {
            fs::remove_file(lock)?;
        }
        let mut settings = Settings::new(image.folder.clone(), self.addresses.broker(site));
        for (key, value) in
            broker_properties(&self.setup, self.addresses, (site, &self.addresses.broker(site)))
        {
            ensure!(
                settings.set(key, &value)? || key.contains("inter.broker"),
                "the broker has no key {key}"
            );
        }
        let logs = Arc::new(image.logs.clone());
        self.disks.insert(site, image);
        self.spawn(Process::Broker(site), |terminate| async move {
            Ok(strait_broker::run_on(logs, settings, |_| {}, terminate.notified()).await?)
        });
        Ok(())
    }

    fn start_daemon(&mut self, number: usize) -> Result<()> {
        let file = Arc::clone(self.files.entry(number).or_default());
        let read = move |sent: Option<String>| {
            parse_daemon_file(
                &sent.unwrap_or_else(|| file.lock().unwrap_or_else(PoisonError::into_inner).clone()),
            )
        };
        let configuration = read(None).map_err(|problem| anyhow!(problem))?;
        let mut options = DaemonOptions {
            reload: Some(Arc::new(read)),
            log: Some(Arc::new(SharedLog)),
            ..DaemonOptions::default()
        };
        if self.setup.has_hook {
            let heard = Arc::clone(&self.heard);
            options.hooks.push(Arc::new(move |event| {
                heard.lock().unwrap_or_else(PoisonError::into_inner).push(event.clone());
                Ok(())
            }));
        }
        self.spawn(Process::Daemon(number), |terminate| async move {
            let status = DaemonStatus::default();
            Ok(strait_replicator::replicate(configuration, options, status, || {}, terminate.notified())
                .await?)
        });
        Ok(())
    }

    fn hook_events(&self) -> Vec<HookEvent> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn start_gateway(&mut self, number: usize) -> Result<()> {
        let file = gateway_file(&self.setup, self.addresses, number)?;
        let configuration = parse_daemon_file(&file).map_err(|problem| anyhow!(problem))?;
        self.spawn(Process::Gateway(number), |terminate| async move {
            Ok(strait_gateway::serve(configuration, GatewayOptions::default(), || {}, terminate.notified())
                .await?)
        });
        Ok(())
    }

    fn signal(&mut self, process: Process, signal: Signal) -> Result<()> {
        let running = self.running(process)?;
        match signal {
            Signal::Terminate => running.terminate.notify_one(),
            Signal::Kill => running.process.kill(),
            Signal::Freeze => running.process.freeze(),
        }
        Ok(())
    }

    fn thaw(&mut self, process: Process) -> Result<()> {
        self.running(process)?.process.thaw();
        Ok(())
    }

    fn has_ended(&mut self, process: Process) -> Result<bool> {
        Ok(self.running(process)?.process.has_ended())
    }

    fn snapshot(&mut self, site: Site) -> Result<()> {
        self.snapshots.entry(site).or_default().extend(self.disks.get(&site).map(Image::copy));
        Ok(())
    }

    fn write_file(&mut self, number: usize, text: &str) -> Result<()> {
        text.clone_into(
            &mut self.files.entry(number).or_default().lock().unwrap_or_else(PoisonError::into_inner),
        );
        Ok(())
    }

    fn skip_time(&mut self, time: Duration) -> Result<()> {
        strait_kernel::skip_time(time);
        Ok(())
    }
}

/// Kafka cuts a log at its first damage and deletes the later segments, whereas Strait's broker would keep their batches.
fn lose_ends(logs: &FaultyStore, folder: &Path) -> Result<()> {
    let mut segments = BTreeMap::new();
    for partition in
        logs.list(folder)?.iter().filter(|entry| entry.is_folder).map(|entry| folder.join(&entry.name))
    {
        let files = logs.list(&partition)?.into_iter().filter(|file| file.name.ends_with(".log"));
        segments.insert(partition, BTreeMap::from_iter(files.map(|file| (file.name, file.length))));
    }
    logs.lose_ends();
    let base_offset = |name: &str| name.split('.').next()?.parse::<i64>().ok();
    for (partition, lengths) in segments {
        let files = logs.list(&partition)?;
        let shortened = files.iter().filter(|file| lengths.get(&file.name) > Some(&file.length));
        let Some(first) = shortened.filter_map(|file| base_offset(&file.name)).min() else { continue };
        for file in files.iter().filter(|file| base_offset(&file.name) > Some(first)) {
            logs.remove(&partition.join(&file.name))?;
        }
    }
    Ok(())
}
