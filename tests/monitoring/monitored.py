"""Brokers, daemons, gateways and a Prometheus that watches them, for alerts and dashboards.

STRAIT_BIN               the strait to run; target/ci/strait by default
STRAIT_MONITORING_PORT   first of 15 ports in a row; 29500 by default
STRAIT_MONITORING_LOGS   a folder to keep logs in
"""

import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
STRAIT = os.environ.get("STRAIT_BIN", str(ROOT / "target/ci/strait"))
PORT = int(os.environ.get("STRAIT_MONITORING_PORT", "29500"))
# What `scaled` divides the times of the rules by.
SCALE = 20
# The seconds for which an alert of the scaled rules waits at most.
LONGEST_WAIT = 90
UNITS = {"s": 1, "m": 60, "h": 3600}

EAST, WEST, EAST_HTTP, WEST_HTTP, FIRST, SECOND, STEADY, RESTARTED, PROMETHEUS = (
    f"127.0.0.1:{PORT + index}" for index in range(9)
)
GATEWAY_HTTP, LAGGING_GATEWAY_HTTP, GATEWAY = (f"127.0.0.1:{PORT + index}" for index in range(10, 13))
GATEWAY_FLOW = ("gate-east", "gate-west", 'topics = ["gated"]\nrename = "identity"\noffsets = "same"')


class Processes:
    """What this script started, by name."""

    def __init__(self, folder):
        self.folder, self.running = folder, {}

    def start(self, name, *command, **options):
        log = open(self.folder / f"{name}.log", "ab")
        self.running[name] = subprocess.Popen(command, stdout=log, stderr=log, **options)
        return self.running[name]

    def strait(self, name, *arguments, **options):
        return self.start(name, STRAIT, *arguments, **options)

    def tell(self, name, number):
        self.running[name].send_signal(number)

    def end(self, name, number=signal.SIGKILL):
        process = self.running.pop(name)
        process.send_signal(number)
        process.wait()

    def end_all(self):
        for name in list(self.running):
            self.end(name)


def wait(what, found, limit=60):
    deadline = time.monotonic() + limit
    while not (result := found()):
        if time.monotonic() > deadline:
            sys.exit(f"not within {limit} s: {what}")
        time.sleep(0.2)
    return result


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=5) as answer:
            return answer.read()
    except OSError:
        return None


def fail_over_without_reverse(flow: str, **options: object) -> None:
    """Begins a failover after which Strait does not copy back. No command offers that."""
    body = json.dumps({"reverse": False, **options}).encode()
    url = f"http://{FIRST}/v1/flows/{flow}/failover?reason=test"
    urllib.request.urlopen(urllib.request.Request(url, body, {"content-type": "application/json"}), timeout=60).close()


def configuration(http, instance, flows, extra=""):
    text = f'{extra}instance_id = "{instance}"\n[http]\nlisten = "{http}"\n'
    for source, target, settings in flows:
        text += f'[clusters.{source}]\nbootstrap = ["{EAST}"]\n[clusters.{target}]\nbootstrap = ["{WEST}"]\n'
        text += f'[[flows]]\nsource = "{source}"\ntarget = "{target}"\nrpo_target_ms = 5000\n{settings}\n'
    return text


def scaled(rules):
    """The rules with all times divided: those of `for`, of offsets, of ranges, and limits of ages in seconds."""

    def shorter(match):
        seconds = int(match[2]) * UNITS[match[3]] / SCALE
        seconds = min(seconds, LONGEST_WAIT) if match[1] == "for: " else seconds
        return f"{match[1]}{max(1, round(seconds))}s{match[4]}"

    rules = re.sub(r"(for: |offset )(\d+)([smh])()$", shorter, rules, flags=re.MULTILINE)
    rules = re.sub(r"(\[)(\d+)([smh])(\])", shorter, rules)
    return re.sub(
        r"(time\(\) - .* > )(\d+)$", lambda match: match[1] + str(int(match[2]) // SCALE), rules, flags=re.MULTILINE
    )


def programs():
    """The folder with those of Prometheus."""
    found = subprocess.run([ROOT / "tests/peers/prometheus"], check=True, capture_output=True, text=True)
    return found.stdout.strip()


class Monitored:
    """Two clusters, and a Prometheus that scrapes the daemons and brokers whose configurations were written."""

    def __init__(self, folder):
        self.folder, self.processes = folder, Processes(folder)

    def broker(self, name, address, http):
        self.processes.strait(name, "broker", "--data", str(self.folder / name), "--listen", address, "--http", http)
        wait(f"{name} answers", lambda: get(f"http://{http}/readyz"))

    def daemon(self, name):
        self.processes.strait(name, "replicate", "--config", str(self.folder / f"{name}.toml"))

    def gateway(self, settings):
        """Starts an instance for GATEWAY_FLOW, which a daemon must run."""
        path = self.folder / "gateway.toml"
        table = f'[gateway]\nlisten = "{GATEWAY}"\nhttp_listen = "{GATEWAY_HTTP}"\n{settings}\n'
        path.write_text(configuration(FIRST, "first", [GATEWAY_FLOW]) + table)
        self.processes.strait("gateway", "gateway", "--config", str(path))
        wait("the gateway is ready", lambda: get(f"http://{GATEWAY_HTTP}/readyz"))

    def strait(self, *arguments, check=False, **options):
        ended = subprocess.run([STRAIT, *arguments], capture_output=True, timeout=60, **options)
        if check and ended.returncode != 0:
            sys.exit(f"strait {' '.join(arguments)}: {ended.stderr.decode()}")
        return ended

    def topic(self, *arguments):
        self.strait("tools", "topic", *arguments, "--bootstrap", EAST, check=True)

    def produce(self, topic, value, address=EAST):
        self.strait("tools", "produce", topic, "--bootstrap", address, input=value.encode())

    def promtool(self, *arguments, **options):
        return subprocess.run([f"{programs()}/promtool", *arguments], capture_output=True, **options)

    def prometheus(
        self, rewrite=lambda rules: rules, daemons=(FIRST, SECOND, STEADY, RESTARTED), interval="1s", gateways=()
    ):
        """Starts it with the project's rules, each file changed by `rewrite`."""
        rules = self.folder / "rules"
        rules.mkdir()
        for path in (ROOT / "deploy/prometheus/rules").glob("*.yml"):
            (rules / path.name).write_text(rewrite(path.read_text()))
        jobs = {"strait": list(daemons), "strait-broker": [EAST_HTTP, WEST_HTTP], "strait-gateway": list(gateways)}
        settings = {
            "global": {"scrape_interval": interval, "evaluation_interval": interval},
            "rule_files": ["rules/*.yml"],
            "scrape_configs": [
                {"job_name": name, "static_configs": [{"targets": targets}]} for name, targets in jobs.items()
            ],
        }
        # JSON is YAML.
        (self.folder / "prometheus.yml").write_text(json.dumps(settings))
        self.processes.start(
            "prometheus",
            f"{programs()}/prometheus",
            f"--config.file={self.folder}/prometheus.yml",
            f"--storage.tsdb.path={self.folder}/tsdb",
            f"--web.listen-address={PROMETHEUS}",
        )
        wait("Prometheus is ready", lambda: get(f"http://{PROMETHEUS}/-/ready"))


def run(kind, act):
    """Runs `act` with a new `kind` of Monitored, and ends all that it started."""
    # So that what was started ends with a script that is told to.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="strait-monitoring-") as folder:
        monitored = kind(pathlib.Path(folder))
        try:
            return act(monitored)
        finally:
            monitored.processes.end_all()
            if kept := os.environ.get("STRAIT_MONITORING_LOGS"):
                subprocess.run(["sh", "-c", 'mkdir -p "$2" && cp "$1"/*.* "$2"', "sh", folder, kept])
