"""The memory of one instance with 10,000 idle connections and a client that never reads."""

import re
import resource
import select
import shutil
import time
from pathlib import Path

from clusters import create_topics, is_listening
from confluent_kafka import Producer
from processes import Process
from stage import STRAIT, Server, Stage, table
from suite import Result, Suite
from waiting import require, until
from wire import Connection, batch, fetch_request, fetched

# Each greeted connection takes two files at the gateway, and a process may be limited to 20,000.
GREETED, SILENT = 9900, 100
MIB = 1 << 20
MEMORY_BYTES = 64 * MIB
BOUND = (GREETED + SILENT) * 64 * 1024 + MEMORY_BYTES
FETCHES, FETCH_BYTES = 200, 8 * MIB


def resident_bytes(instance: Server, field: str = "VmRSS") -> int:
    assert instance.child
    return int(re.findall(rf"{field}:\s*(\d+) kB", Path(f"/proc/{instance.child.pid}/status").read_text())[0]) * 1024


def start_broker(stage: Stage, name: str, port: int) -> str:
    """Starts an empty `strait broker`, and returns its table."""
    data = stage.folder / f"{name}-data"
    shutil.rmtree(data, ignore_errors=True)
    command = [STRAIT, "broker", "--data", str(data), "--listen", f"127.0.0.1:{port}"]
    stage.processes.append(Process(data, command, stage.logs / f"broker-{name}.log"))
    stage.processes[-1].start()
    until(f"the broker {name}", lambda: is_listening(port))
    return table(f"clusters.{name}", bootstrap=[f"127.0.0.1:{port}"])


def fill(port: int, topic: str) -> None:
    create_topics(port, {topic: {}}, 1, 1)
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{port}"})
    for _ in range(2 * FETCH_BYTES // 65536):
        producer.produce(topic, bytes(65536))
    require(producer.flush(60) == 0, "the topic was not filled")


def greet(port: int) -> list[Connection]:
    connections: list[Connection] = []
    while len(connections) < GREETED:
        group = [Connection(port) for _ in range(50)]
        for connection in group:
            connection.send("ApiVersions", 0, {})
        for connection in group:
            require(connection.receive("ApiVersions", 0)["ErrorCode"] == 0, "ApiVersions was refused")
        connections += group
    return connections


def await_stall(instance: Server, before: float) -> None:
    """Waits until the gateway has taken responses, and its memory has then not grown for two seconds."""
    until("the first response", lambda: resident_bytes(instance) > before + MIB or buffered(instance))
    peak, grown = 0, time.monotonic()

    def is_stalled() -> bool:
        nonlocal peak, grown
        if (now := resident_bytes(instance, "VmHWM")) > peak:
            peak, grown = now, time.monotonic()
        return time.monotonic() > grown + 2

    until("the gateway's memory to stop growing", is_stalled)


def buffered(instance: Server) -> float:
    return instance.metric("strait_gateway_memory_bytes", 'use="responses"')


def closed(connections: list[Connection]) -> int:
    watched = select.poll()
    for connection in connections:
        watched.register(connection.socket, select.POLLIN)
    return len(watched.poll(0))


def idle_connections(suite: Suite) -> Result:
    """With 10,000 idle connections and a client that never reads, memory stays bounded and others are served."""
    suite.discard()
    stage, files = suite.stage, resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    require(files >= 20_000, f"this check needs 20,000 open files for each process, but the limit is {files}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    east, west = stage.spare_ports[:2]
    clusters, topic = start_broker(stage, "east", east) + start_broker(stage, "west", west), f"{stage.prefix}large"
    fill(east, topic)
    stage.start_server("replicate", "daemon-plain", stage.port + 80, clusters)
    gateway = stage.gateway_table(stage.extra_port, broker_ids="0-3", memory_bytes=MEMORY_BYTES)
    instance = stage.start_server("gateway", "gateway-plain", stage.extra_port, clusters + gateway)
    leader, empty = Connection(instance.port).leader_port(topic), resident_bytes(instance)
    idle = greet(instance.port) + [Connection(instance.port) for _ in range(SILENT)]
    until("all connections to be accepted", lambda: instance.metric("strait_gateway_connections") >= len(idle), 20)
    with_idle = resident_bytes(instance)
    deaf = Connection(leader)
    for _ in range(FETCHES):
        deaf.send("Fetch", 12, fetch_request(topic, FETCH_BYTES))
    await_stall(instance, with_idle)
    other, began = Connection(leader), time.monotonic()
    require(other.produce(topic, batch("served")) == 0, "another client cannot write")
    records = fetched(other.call("Fetch", 12, fetch_request(topic, FETCH_BYTES)))["Records"]
    took, peak, ended = time.monotonic() - began, resident_bytes(instance, "VmHWM"), closed(idle[:GREETED])
    suite.discard()
    claims = {
        f"the peak of {peak} bytes exceeds the bound of {BOUND}": peak > BOUND,
        f"another client has read only {len(records)} bytes": len(records) < FETCH_BYTES // 2,
        f"{ended} idle connections were closed": ended > 0,
    }
    figures = f"RSS {empty // MIB} MiB at first, {with_idle // MIB} MiB with {len(idle)} connections"
    figures += (
        f" ({(with_idle - empty) / len(idle) / 1024:.1f} KiB each), at most {peak // MIB} MiB of {BOUND // MIB} MiB"
    )
    return Result(
        f"{figures}; another client was served in {took:.2f} s", [claim for claim, holds in claims.items() if holds]
    )
