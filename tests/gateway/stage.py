"""The clusters, the daemon, two gateway instances and their load balancer."""

import json
import os
import re
import secrets
import shutil
import ssl
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from signal import SIGTERM

from clusters import GROUP, PARTITIONS, TOPIC, TRANSACTIONAL_ID, Cluster, acls, at_once, create_topics
from install import TARGET, TOOLS
from processes import ENVIRONMENT, Process, end_leftover, make_certificates
from waiting import Failure, clock, require, until
from wire import Connection, Message

STRAIT = str(Path(os.environ.get("STRAIT", TARGET / "ci/strait")).resolve())
FLOW = "east--west"
# Each address of a gateway takes this many ports: for bootstrap, for the broker ids up to 13, and the last for HTTP.
PORTS = 20
LOOPBACK = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def http(port: int, path: str, body: Message | None = None) -> str:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", data, {"Content-Type": "application/json"})
    with LOOPBACK.open(request, timeout=60) as response:
        return str(response.read().decode())


def table(name: str, **keys: object) -> str:
    return f"[{name}]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())


class Server(Process):
    """`strait replicate` or `strait gateway`."""

    def __init__(self, command: str, file: Path, log: Path, port: int, configuration: str) -> None:
        file.write_text(configuration)
        super().__init__(file, [STRAIT, command, "--config", str(file)], log)
        self.port, self.http_port = port, port + PORTS - 1

    def is_ready(self) -> bool:
        http(self.http_port, "/readyz")
        return True

    def await_ready(self) -> None:
        until(f"/readyz of {self.file.stem}", lambda: self.has_ended() or self.is_ready(), interval=0.1)
        require(not self.has_ended(), f"{self.file.stem} has ended: {self.log.read_text()[-600:]}")

    def metric(self, name: str, label: str = "") -> float:
        lines = re.findall(rf"(?m)^{name}(\{{.*\}})? (\S+)$", http(self.http_port, "/metrics"))
        return sum(float(value) for labels, value in lines if label in labels)


class Stage:
    def __init__(self, port: int, logs: Path) -> None:
        self.port, self.logs, self.folder = port, logs, TOOLS / f"stage-{port}"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.east, self.west = Cluster("east", 1, port + 100, self.folder), Cluster("west", 11, port + 120, self.folder)
        self.clusters = [self.east, self.west]
        # The ports of servers that a check starts for itself.
        self.extra_port, self.spare_ports = port + 60, range(port + 140, port + 150)
        self.processes: list[Process] = []
        self.instances: list[Server] = []
        self.prefix = "app."
        # Moves that did not pass at the first attempt. They fail a check, but need not end it.
        self.problems: list[str] = []

    def file(self, name: str) -> str:
        return str(self.folder / name)

    def start_clusters(self, topics: dict[str, dict[str, str]], prefix: str = "app.") -> None:
        """Gives a pair that has never moved, with these topics at east. It reuses brokers that are running."""
        self.stop_strait()
        if not (self.folder / "broker-trust.pem").exists():
            make_certificates(self.folder)
        for step in (Cluster.start, Cluster.clear, Cluster.prepare):
            at_once(step, self.clusters)
        self.prefix = prefix
        create_topics(self.east.port(), {prefix + name: configs for name, configs in topics.items()}, PARTITIONS, 2)
        self.east.allow(
            acls("app", TOPIC, prefix, "Read Write Describe DescribeConfigs"),
            acls("app", GROUP, prefix, "Read"),
            acls("app", TRANSACTIONAL_ID, prefix, "Write"),
        )

    def new_prefix(self) -> str:
        """The groups and transactional ids of earlier runs stay at the brokers, so each run has its own."""
        return f"app.{secrets.token_hex(2)}."

    def cluster_tables(self, listener: str) -> str:
        text = ""
        for cluster in self.clusters:
            name, tls = f"clusters.{cluster.name}", {"ca_file": self.file("ca.pem")}
            text += table(name, bootstrap=[f"127.0.0.1:{cluster.port(listener, id)}" for id in cluster.brokers])
            if listener == "SASL":
                text += table(f"{name}.sasl", mechanism="SCRAM-SHA-256", username="strait", password="strait-secret")
            else:
                tls |= {"certificate_file": self.file("strait.pem"), "key_file": self.file("strait.key")}
            text += table(f"{name}.tls", **tls)
        return text

    def flow_table(self) -> str:
        ours = [re.escape(self.prefix) + ".*"]
        return table(
            "[flows]", source="east", target="west", topics=ours, groups=ours, rename="identity", offsets="same"
        )

    def gateway_table(self, port: int, **keys: object) -> str:
        addresses = {"listen": f"127.0.0.1:{port}", "http_listen": f"127.0.0.1:{port + PORTS - 1}"}
        return table("gateway", **addresses, **keys)

    def tls_table(self, **keys: object) -> str:
        return table(
            "gateway.tls", certificate_file=self.file("gateway.pem"), key_file=self.file("gateway.key"), **keys
        )

    def start_server(self, command: str, name: str, port: int, configuration: str) -> Server:
        configuration = table("http", listen=f"127.0.0.1:{port + PORTS - 1}") + configuration + self.flow_table()
        server = Server(command, self.folder / f"{name}.toml", self.logs / f"{name}.log", port, configuration)
        self.processes.append(server)
        server.start()
        server.await_ready()
        return server

    def start_daemon(self) -> None:
        self.daemon = self.start_server("replicate", "daemon", self.port + 80, self.cluster_tables("SASL"))

    def start_strait(self) -> None:
        self.start_daemon()
        self.instances = []
        for name, port in (("gateway-a", self.port + 20), ("gateway-b", self.port + 40)):
            gateway = self.gateway_table(port, advertised_port=self.port, broker_ids="1-3,11-13") + self.tls_table()
            self.instances.append(self.start_server("gateway", name, port, self.cluster_tables("SASL") + gateway))
        self.start_balancer()

    @contextmanager
    def extra_instance(self, name: str, configuration: str) -> Iterator[Server]:
        instance = self.start_server("gateway", name, self.extra_port, configuration)
        yield instance
        instance.stop(SIGTERM)

    def start_balancer(self) -> None:
        """It needs more than 10 s to notice a frozen instance, but skips one at once if that refuses connections."""
        file = self.folder / "haproxy.cfg"
        lines = ["global", "maxconn 2000", "nbthread 1", "defaults", "timeout connect 5s", "timeout client 1h"]
        lines += ["timeout server 1h", "retries 3", "option redispatch 1"]
        lines += ["listen status", "mode http", f"bind 127.0.0.1:{self.port + PORTS - 1}", "stats uri /"]
        lines += ["listen kafka", "mode tcp", f"bind 127.0.0.1:{self.port}-{self.port + PORTS - 2}"]
        lines += ["balance roundrobin", "option httpchk GET /readyz"]
        for instance in self.instances:
            check = f"check port {instance.http_port} inter 2s downinter 500ms fall 6 rise 1"
            lines.append(f"server {instance.file.stem} 127.0.0.1:+{instance.port - self.port} {check}")
        file.write_text("\n".join(lines) + "\n")
        haproxy = shutil.which("haproxy", path=f"{os.environ['PATH']}:/usr/sbin")
        require(haproxy, "HAProxy is missing; tests/peers/setup installs it")
        self.processes.append(Process(file, [str(haproxy), "-db", "-f", str(file)], self.logs / "haproxy.log"))
        self.processes[-1].start()
        self.await_instances()

    def await_instances(self) -> None:
        for instance in self.instances:
            instance.await_ready()
        until(
            "the load balancer to use both instances",
            lambda: len(re.findall(r"(?m)^kafka,gateway-.*,UP[, ]", http(self.port + PORTS - 1, "/;csv"))) == 2,
        )

    def stop_strait(self) -> None:
        for process in self.processes:
            process.stop()
        self.processes = []
        for pid_file in self.folder.glob("*.pid"):
            end_leftover(pid_file)

    def remove(self) -> None:
        self.stop_strait()
        at_once(Cluster.wipe, self.clusters)
        shutil.rmtree(self.folder)

    def tls(self, certificate: str | None = None) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.file("ca.pem"))
        if certificate:
            context.load_cert_chain(self.file(f"{certificate}.pem"), self.file(f"{certificate}.key"))
        return context

    def connect(self, port: int | None = None, user: str = "app") -> Connection:
        return Connection(port or self.port, self.tls(), user)

    def rest(self, path: str) -> Message:
        answer: Message = json.loads(http(self.daemon.http_port, f"/v1/flows/{FLOW}/{path}"))
        return answer

    def active(self) -> Cluster:
        name = until("the active cluster", lambda: self.rest("active")["cluster"])
        return self.east if name == "east" else self.west

    def other(self, cluster: Cluster) -> Cluster:
        return self.west if cluster is self.east else self.east

    def move_command(self, to: Cluster, *options: str) -> Message:
        command = [STRAIT, "move", FLOW, "--to", to.name, "--yes", "-o", "json", *options]
        environment = ENVIRONMENT | {"STRAIT_ADDRESS": f"http://127.0.0.1:{self.daemon.http_port}"}
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120)
        self.note(f"move --to {to.name} {' '.join(options)}: exit code {done.returncode} {done.stderr.strip()}")
        reason = json.loads(done.stdout).get("refused") if done.stdout else None
        require(done.returncode == 0 and not reason, f"the move was refused: {reason or done.stderr.strip()}")
        answer: Message = json.loads(done.stdout)
        return answer

    def note(self, text: str) -> None:
        with (self.logs / "moves.log").open("a") as log:
            print(clock(), text, file=log)

    def begin_move(self, to: Cluster, *options: str) -> str:
        """Starts a move as soon as Strait accepts it, and returns the id of its operation."""
        started = until("a move to start", lambda: self.move_command(to, "--no-wait", *options), 90, interval=1)
        return str(started["id"])

    def has_ended(self, operation_id: str) -> Message | None:
        operation = self.rest("operation")
        if operation["id"] != operation_id or operation["state"] not in ("done", "aborted"):
            return None
        lines = [f"{operation_id} is {operation['state']}: {operation['aborted_because'] or ''}"]
        for step in operation["steps"]:
            took = (step["ended_at_ms"] or step["started_at_ms"]) - step["started_at_ms"]
            lines.append(f"  {clock(step['started_at_ms'] / 1000)} {step['step']} {took} ms: {step['found']}")
        self.note("\n".join(lines))
        return operation

    def try_move(self, to: Cluster, *options: str) -> Message:
        operation_id = self.begin_move(to, *options)
        return until(f"the end of {operation_id}", lambda: self.has_ended(operation_id), 240)

    def switch(self, *options: str) -> Message:
        """A planned move to the other cluster."""
        to = self.other(self.active())
        for _ in range(3):
            operation = self.try_move(to, *options)
            if operation["state"] == "done":
                steps = [step for step in operation["steps"] if step["is_incomplete"]]
                self.problems += [f"{clock()} {step['step']} is incomplete: {step['found']}" for step in steps]
                return operation
            self.problems.append(f"{clock()} the move to {to.name} was aborted: {operation['aborted_because']}")
        raise Failure(f"three moves to {to.name} were aborted")
