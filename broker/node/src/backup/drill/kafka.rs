//! One node of Apache Kafka, controller and broker, on a restored image in a temporary folder.

use std::fs::{self, File, Permissions};
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf, absolute};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, io};

use strait_broker_core::metadata::ClusterImage;
use strait_client::{ClientConfig, Connection};
use strait_wire::message::describe_cluster::DescribeClusterRequest;
use tempfile::TempDir;

use crate::backup::error::{BackupError, at};
use crate::backup::folder::names;
use crate::backup::restore::write_log_dir;

const START_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const OUTPUT: &str = "output";
const PROPERTIES: &str = "server.properties";

/// Dropping it kills the process and removes its folder.
pub(super) struct TestNode {
    pub(super) address: String,
    process: Child,
    folder: TempDir,
}

impl TestNode {
    pub(super) async fn start(
        installation: &Path,
        cluster_id: &str,
        image: &ClusterImage,
    ) -> Result<Self, BackupError> {
        let libs = find_jars(installation)?;
        let folder = tempfile::Builder::new()
            .prefix("strait-restore-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir();
        let folder = folder.map_err(at(&env::temp_dir()))?;
        let (path, id) = (folder.path(), unused_id(image));
        write_log_dir(&path.join("data"), id, cluster_id, image, None)?;
        let [broker, controller] =
            free_addresses().map_err(|error| BackupError::KafkaFailed(error.to_string()))?;
        fs::write(path.join(PROPERTIES), properties(id, broker, controller)).map_err(at(path))?;
        let process = spawn(&libs, path).map_err(at(Path::new("java")))?;
        let mut node = Self { address: broker.to_string(), process, folder };
        node.wait_until_unfenced().await?;
        Ok(node)
    }

    async fn wait_until_unfenced(&mut self) -> Result<(), BackupError> {
        let began = Instant::now();
        while !self.is_unfenced().await {
            let reason = match self.process.try_wait() {
                Ok(Some(status)) => status.to_string(),
                _ if began.elapsed() > START_TIMEOUT => {
                    format!("the test broker was not ready within {START_TIMEOUT:?}")
                }
                _ => {
                    tokio::time::sleep(POLL_INTERVAL).await;
                    continue;
                }
            };
            let output = fs::read_to_string(self.folder.path().join(OUTPUT)).unwrap_or_default();
            let messages: Vec<_> = output.lines().filter(|line| !line.starts_with('\t')).take(6).collect();
            return Err(BackupError::KafkaFailed(format!("{reason}: {}", messages.join(" "))));
        }
        Ok(())
    }

    async fn is_unfenced(&self) -> bool {
        let Ok(connection) = Connection::open(&ClientConfig::default(), &self.address).await else {
            return false;
        };
        connection
            .call(&DescribeClusterRequest::default())
            .await
            .is_ok_and(|cluster| !cluster.brokers.is_empty())
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn find_jars(installation: &Path) -> Result<PathBuf, BackupError> {
    let has_broker = |folder: &PathBuf| {
        names(folder)
            .is_ok_and(|names| names.iter().any(|name| name.starts_with("kafka_") && name.ends_with(".jar")))
    };
    let found = [installation.join("libs"), installation.to_owned()].into_iter().find(has_broker);
    absolute(found.ok_or_else(|| BackupError::NoKafka(installation.to_owned()))?).map_err(at(installation))
}

/// An id that is no broker's and has no replicas.
fn unused_id(image: &ClusterImage) -> i32 {
    let replicas =
        image.topics().flat_map(|topic| topic.partitions.values()).flat_map(|partition| &partition.replicas);
    replicas.chain(image.brokers().keys()).max().map_or(0, |highest| highest.saturating_add(1))
}

fn free_addresses() -> io::Result<[SocketAddr; 2]> {
    let (one, other) = (TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?);
    Ok([one.local_addr()?, other.local_addr()?])
}

fn properties(id: i32, broker: SocketAddr, controller: SocketAddr) -> String {
    format!(
        "process.roles=broker,controller\nnode.id={id}\nlog.dirs=data\ncontroller.quorum.voters={id}@{controller}\n\
         controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://{broker},CONTROLLER://{controller}\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n\
         auto.create.topics.enable=false\nlog.cleaner.dedupe.buffer.size=16777216\n"
    )
}

fn spawn(libs: &Path, folder: &Path) -> io::Result<Child> {
    let output = File::create(folder.join(OUTPUT))?;
    let mut command = Command::new("java");
    command.args(["-XX:TieredStopAtLevel=1", "-cp"]).arg(libs.join("*")).args(["kafka.Kafka", PROPERTIES]);
    command.current_dir(folder).stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output).spawn()
}
