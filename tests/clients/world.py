"""Three clusters and a daemon with a flow, a consumer group, a worker group, a gateway and tokens."""

import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

STRAIT = os.environ["STRAIT_BIN"]
TOKENS = {"alice": "the-token-of-the-first-admin", "bob": "the-token-of-the-second-admin"}
LIMIT_SECONDS = 60


def wait(what: Callable[[], str], is_done: Callable[[], object]) -> None:
    deadline = time.monotonic() + LIMIT_SECONDS
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"not within {LIMIT_SECONDS} s: {what()}")
        time.sleep(0.2)


def strait(bootstrap: str, *words: str, lines: str = "") -> str:
    command = [STRAIT, "tools", *words, "--bootstrap", bootstrap]
    return subprocess.run(command, input=lines, text=True, check=True, capture_output=True, timeout=60).stdout


def gateway_port() -> int:
    """A free port for the gateway, which serves broker 1 two ports above it."""
    for _ in range(100):
        with socket.create_server(("127.0.0.1", 0)) as first, suppress(OSError, OverflowError):
            port = int(first.getsockname()[1])
            socket.create_server(("127.0.0.1", port + 2)).close()
            return port
    sys.exit("found no free ports for the gateway")


@contextmanager
def running() -> Iterator[str]:
    """Yields the address of the daemon."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="strait-clients-")))

        def start(name: str, listening: str, *words: str) -> str:
            log = folder / f"{name}.log"
            output = stack.enter_context(log.open("w"))
            variables = {**os.environ, "NO_COLOR": "1", "STRAIT_CACHE_DIR": str(folder / "cache")}
            process = subprocess.Popen([STRAIT, *words], cwd=folder, env=variables, stdout=output, stderr=output)
            stack.enter_context(process)
            stack.callback(process.kill)
            wait(lambda: f"{name} listens: {log.read_text()}", lambda: re.search(listening, log.read_text()))
            return str(re.findall(listening, log.read_text())[0])

        listening = r'listening name="PLAINTEXT" address="([^"]+)"'
        clusters = {
            name: start(name, listening, "broker", "--data", name, "--listen", "127.0.0.1:0")
            for name in ["east", "west", "north"]
        }
        east = clusters["east"]
        for topic in ["orders", "retired"]:
            strait(east, "topic", "create", topic, "--partitions", "2")
            for partition in ["0", "1"]:
                strait(east, "produce", topic, "--partition", partition, lines="record\n" * 50)
        strait(east, "consume", "orders", "--group", "billing", "--from", "beginning", "--max-messages", "20")

        (folder / "tokens").touch(mode=0o600)
        (folder / "tokens").write_text("".join(f"{name} admin {token}\n" for name, token in TOKENS.items()))
        lines = [
            'instance_id = "first"',
            'worker_group = "strait"',
            f'http = {{ listen = "127.0.0.1:0", tokens_file = "{folder / "tokens"}" }}',
            f'gateway = {{ listen = "127.0.0.1:{gateway_port()}", broker_ids = "1", http_listen = "127.0.0.1:0" }}',
            *(f'clusters.{name}.bootstrap = ["{address}"]' for name, address in clusters.items()),
            '[[flows]]\nsource = "east"\ntarget = "west"\nshards = 1\noperations_need_approval = true\n',
        ]
        (folder / "strait.toml").write_text("\n".join(lines))
        start("gateway", "the gateway is listening", "gateway", "--config", "strait.toml")
        address = start("daemon", r"http listening address=(\S+)\s", "replicate", "--config", "strait.toml")

        # A remote topic without its source can be pruned.
        wait(lambda: "retired is copied", lambda: "east.retired" in strait(clusters["west"], "topic", "list"))
        strait(east, "topic", "delete", "retired", "--yes")
        yield f"http://{address}"
