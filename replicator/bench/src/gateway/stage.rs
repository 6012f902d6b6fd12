//! Two of Strait's brokers, a gateway that has switched from the first to the second, and HAProxy in front of the second.

use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsRawFd;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, io};

use socket2::{Domain, Socket, Type};
use strait_client::{Cluster, ProducerIdentity};
use tempfile::TempDir;
use tokio::time::{Instant, sleep};
use tracing::info;

use super::{GatewayOptions, Route};
use crate::clusters::{connect, delete_containing};
use crate::copier::Child;
use crate::error::BenchError;
use crate::peers::BROKER_PROPERTIES;
use crate::ports;
use crate::removal::wait_until_removed;
use crate::topic::Topic;

const LIMIT: Duration = Duration::from_secs(120);
const LOOK_AGAIN: Duration = Duration::from_millis(100);

/// Where a route reaches the broker.
#[derive(Clone)]
pub(super) struct Endpoint {
    pub(super) address: String,
    /// The process id of the proxy.
    pub(super) proxy: Option<u32>,
}

/// Dropping it kills the processes, and then removes their files.
pub(super) struct Stage {
    /// The gateway handed this id out before the switch.
    pub(super) producer: ProducerIdentity,
    endpoints: [Endpoint; 3],
    west: Cluster,
    _processes: [Child; 4],
    folder: TempDir,
}

impl Stage {
    pub(super) async fn start(options: &GatewayOptions) -> Result<Self, BenchError> {
        let folder = tempfile::Builder::new().prefix("strait-bench-").tempdir();
        let folder = folder.map_err(|source| BenchError::File { path: env::temp_dir(), source })?;
        let launcher = Launcher { program: &options.program, folder: folder.path() };
        let mut ports: [u16; 7] = ports::free()?;
        ports.sort_unstable();
        // The gateway serves a broker at its own port plus 1 plus the id, so this id leads to a free port.
        let id = (ports[6] - ports[5] - 1).to_string();
        let [east, west, haproxy, api, http, bootstrap, gateway] =
            ports.map(|port| format!("127.0.0.1:{port}"));

        let haproxy_process = launcher.haproxy(&options.haproxy, ports[2], &west)?;
        launcher.write("server.properties", &BROKER_PROPERTIES.join("\n"))?;
        let broker = async |name, address| {
            let arguments =
                format!("broker --config server.properties --data {name} --node-id {id} --listen {address}");
            launcher.serve(name, &arguments, address).await
        };
        let (east_process, west_process) = (broker("east", &east).await?, broker("west", &west).await?);
        Topic::create(&connect(&east, LIMIT).await?, "moved", 1).await?;
        let configuration = format!(
            r#"http.listen = "{api}"
clusters.east.bootstrap = ["{east}"]
clusters.west.bootstrap = ["{west}"]
flows = [{{ source = "east", target = "west", rename = "identity", offsets = "same" }}]
gateway = {{ listen = "{bootstrap}", http_listen = "{http}", broker_ids = "{id}" }}
"#
        );
        launcher.write("strait.toml", &configuration)?;
        let mut daemon = launcher.serve("daemon", "replicate --config strait.toml", &api).await?;
        let gateway_process = launcher.serve("gateway", "gateway --config strait.toml", &gateway).await?;
        let producer = connect(&bootstrap, LIMIT).await?.init_producer_id().await?;
        launcher.switch(&api).await?;
        // The reverse flow would copy the load, and compete with the proxies for the CPU.
        daemon.stop()?;

        let cluster = connect(&west, LIMIT).await?;
        let endpoints =
            [(west, None), (haproxy, Some(haproxy_process.pid())), (gateway, Some(gateway_process.pid()))];
        Ok(Self {
            producer,
            endpoints: endpoints.map(|(address, proxy)| Endpoint { address, proxy }),
            west: cluster,
            _processes: [gateway_process, haproxy_process, east_process, west_process],
            folder,
        })
    }

    pub(super) fn endpoint(&self, route: Route) -> Endpoint {
        self.endpoints[route as usize].clone()
    }

    pub(super) async fn create(&self, topic: &str) -> Result<(), BenchError> {
        Topic::create(&self.west, topic, 2).await.map(drop)
    }

    pub(super) async fn delete(&self, topic: &str) -> Result<(), BenchError> {
        wait_until_removed(self.folder.path(), &delete_containing(&self.west, topic).await?).await
    }
}

/// Starts processes that keep their files in one folder.
struct Launcher<'a> {
    program: &'a Path,
    folder: &'a Path,
}

impl Launcher<'_> {
    fn write(&self, name: &str, text: &str) -> Result<(), BenchError> {
        let path = self.folder.join(name);
        fs::write(&path, text).map_err(|source| BenchError::File { path, source })
    }

    /// The user's variables are left out, because they could point the move at real clusters.
    fn strait(&self, arguments: &str) -> Command {
        let mut command = Command::new(self.program);
        command.args(arguments.split(' ')).current_dir(self.folder);
        for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("STRAIT_")) {
            command.env_remove(name);
        }
        command
    }

    /// Starts a command of Strait, and waits until it listens at `address`.
    async fn serve(&self, name: &str, arguments: &str, address: &str) -> Result<Child, BenchError> {
        let (mut child, begun) = (Child::start(self.strait(arguments), self.folder, name)?, Instant::now());
        while TcpStream::connect(address).is_err() {
            if child.has_ended() || begun.elapsed() > LIMIT {
                return Err(failed(arguments, &child));
            }
            sleep(LOOK_AGAIN).await;
        }
        Ok(child)
    }

    /// Waits until the flow is ready, and moves its clients. They have Strait's principal, so no ACL can deny their writes.
    async fn switch(&self, api: &str) -> Result<(), BenchError> {
        info!("moving the gateway to the second cluster");
        let (arguments, begun) = (format!("move --to west --no-deny-writes --address {api}"), Instant::now());
        while let Err(error) = self.run(&format!("{arguments} --dry-run")).await {
            if begun.elapsed() > LIMIT {
                return Err(error);
            }
            sleep(LOOK_AGAIN).await;
        }
        self.run(&format!("{arguments} --yes")).await
    }

    /// Runs a command of Strait to its end. An interrupt kills it, because it would otherwise wait for its daemon for minutes.
    async fn run(&self, arguments: &str) -> Result<(), BenchError> {
        self.write("command.log", "")?;
        let (mut child, begun) =
            (Child::start(self.strait(arguments), self.folder, "command")?, Instant::now());
        while !child.has_ended() && begun.elapsed() < LIMIT {
            sleep(LOOK_AGAIN).await;
        }
        if child.has_succeeded() { Ok(()) } else { Err(failed(arguments, &child)) }
    }

    fn haproxy(&self, program: &Path, port: u16, broker: &str) -> Result<Child, BenchError> {
        if !program.is_file() {
            return Err(BenchError::NoHaproxy { path: program.to_owned() });
        }
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        let listener = inheritable_listener(address)
            .map_err(|source| BenchError::RawConnection { address: address.to_string(), source })?;
        let configuration = format!(
            "global
  nbthread 1
  maxconn 100
  tune.bufsize 262144
listen kafka
  mode tcp
  bind fd@{}
  timeout connect 10s
  timeout client 2m
  timeout server 2m
  server west {broker}
",
            listener.as_raw_fd()
        );
        self.write("haproxy.cfg", &configuration)?;
        let mut command = Command::new(program);
        command.args(["-db", "-f"]).arg(self.folder.join("haproxy.cfg"));
        Child::start(command, self.folder, "haproxy")
    }
}

fn failed(arguments: &str, child: &Child) -> BenchError {
    BenchError::Script { command: format!("strait {arguments}"), output: child.log() }
}

/// The gateway turns off TCP pacing (BBR) at a loopback listener. HAProxy has no setting for that, so it inherits such a listener.
fn inheritable_listener(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    let _ = socket.set_tcp_congestion(b"reno");
    socket.set_cloexec(false)?;
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    socket.listen(16)?;
    Ok(socket)
}
