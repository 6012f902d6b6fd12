"""The checks of tests/logins/run, which starts the servers and runs this in the folder with their files.

logins    Each client file is imported and used for a copy. With a wrong secret, a command fails with one message.
networks  A copy with mutual TLS and inline PEM reaches a broker whose name does not resolve, by proxy or address map.
renewal   A copy with tokens of one minute loses and doubles nothing while the token endpoint is down for 20 s.
"""

import argparse
import http.client
import itertools
import os
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

STRAIT = os.environ["STRAIT_BIN"]
PARTITIONS = 3
RECORDS = 3000
LIMIT_SECONDS = 120
OUTAGE_SECONDS = 20
# Strait renews a token after three quarters of its minute, of which up to a second is lost to rounding.
RENEWAL_SECONDS = 44
# How each client file gets a wrong secret, and what the message must contain.
WRONG_SECRETS = {
    "iam": ("", "", "AWS_MSK_IAM: Access denied"),
    "iam-bearer": ("", "", "invalid_token"),
    "secret": ("canary", "wrong-canary", "refused the request (HTTP 401): invalid_client"),
    "encoded-secret": ("canary", "wrong-canary", "refused the request (HTTP 401): invalid_client"),
    "strimzi": ("canary", "wrong-canary", "refused the request (HTTP 401): invalid_client"),
    "assertion": ("assertion.key", "stranger.key", "refused the request (HTTP 401): invalid_client"),
    "keytab": ("strait.keytab", "outdated.keytab", "Kerberos: could not get a ticket for kafka/localhost"),
    "ticket-cache": ("/tickets", "/no-tickets", "Kerberos: could not get a ticket for kafka/localhost"),
    "delegation-token": ('password="', 'password="canary', "invalid credentials"),
}


def address(port: int) -> str:
    return f"127.0.0.1:{port}"


def create(port: int, topic: str) -> None:
    admin = AdminClient({"bootstrap.servers": address(port), "log_level": 4})
    admin.create_topics([NewTopic(topic, PARTITIONS, 1)])[topic].result(LIMIT_SECONDS)


def produce(producer: Producer, topic: str, numbers: range) -> None:
    for number in numbers:
        producer.produce(topic, str(number).encode(), partition=number % PARTITIONS)
    assert producer.flush(LIMIT_SECONDS) == 0


def read(port: int, topic: str, at_least: int) -> list[list[int]]:
    """The numbers in each partition, up to its end, once the topic has enough of them."""
    deadline = time.monotonic() + LIMIT_SECONDS
    admin = AdminClient({"bootstrap.servers": address(port), "log_level": 4})
    while topic not in admin.list_topics(timeout=LIMIT_SECONDS).topics:
        assert time.monotonic() < deadline, f"{topic} was not created"
        time.sleep(0.2)
    settings = {"group.id": "check", "enable.partition.eof": True, "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": address(port), **settings})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
    found: list[list[int]] = [[] for _ in range(PARTITIONS)]
    ended: set[int] = set()
    while len(ended) < PARTITIONS or sum(map(len, found)) < at_least:
        assert time.monotonic() < deadline, f"{topic} has only {sum(map(len, found))} of {at_least} records"
        for message in consumer.consume(10000, 0.2):
            if message.error() is None:
                found[message.partition()].append(int(message.value()))
                ended.discard(message.partition())
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
    consumer.close()
    return found


@contextmanager
def copying(name: str, source: str, target: str, topic: str) -> Iterator[None]:
    """Imports the two clusters' client properties as part of a MirrorMaker 2 file, and runs the result."""
    lines = [f"clusters={name},target", f"{name}->target.enabled=true", f"topics={topic}", "replication.factor=1"]
    lines += [f"{name}.{line}" for line in source.splitlines()] + [f"target.{line}" for line in target.splitlines()]
    Path(f"{name}.properties").write_text("\n".join(lines))
    imported = subprocess.run([STRAIT, "config", "import", f"{name}.properties"], capture_output=True, text=True)
    assert imported.returncode == 0, imported.stderr
    Path(f"{name}.toml").write_text(f'[http]\nlisten = "127.0.0.1:0"\n\n{imported.stdout}')
    with open(f"{name}.log", "w") as log:
        process = subprocess.Popen([STRAIT, "replicate", "--config", f"{name}.toml"], stdout=log, stderr=log)
        try:
            yield
        finally:
            process.terminate()
            process.wait(LIMIT_SECONDS)
    assert "canary" not in imported.stderr + Path(f"{name}.log").read_text(), f"{name}: a secret was shown"


def assert_exact(port: int, topic: str, records: int) -> None:
    expected = [list(range(partition, records, PARTITIONS)) for partition in range(PARTITIONS)]
    assert read(port, topic, records) == expected, f"{topic} differs from its source"


def copy(ports: argparse.Namespace, name: str, target: str) -> None:
    create(ports.source, name)
    produce(Producer({"bootstrap.servers": address(ports.source)}), name, range(RECORDS))
    with copying(name, f"bootstrap.servers={address(ports.source)}", target, name):
        read(ports.target, f"{name}.{name}", RECORDS)
    assert_exact(ports.target, f"{name}.{name}", RECORDS)
    print(f"{name}: {RECORDS} records, once and in order")


def assert_refused(properties: str, expected: str) -> None:
    Path("wrong.properties").write_text(f"{properties}\ndefault.api.timeout.ms=3000\n")
    command = [STRAIT, "--log-level", "error", "tools", "topic", "list", "--command-config", "wrong.properties"]
    environment = {**os.environ, "AWS_SECRET_ACCESS_KEY": "wrong-canary"}
    done = subprocess.run(command, capture_output=True, text=True, env=environment, timeout=LIMIT_SECONDS)
    message = "\n".join(line for line in done.stderr.splitlines() if "not used by Strait" not in line)
    assert done.returncode == 1 and "\n" not in message and expected in message and "canary" not in message, message
    print(f"  with a wrong secret: {message}")


def logins(ports: argparse.Namespace) -> None:
    for name, (right, wrong, expected) in WRONG_SECRETS.items():
        properties = Path(f"clients/{name}.properties").read_text()
        copy(ports, name, properties)
        assert_refused(properties.replace(right, wrong), expected)
    request = f"curl -s --noproxy 127.0.0.1 -d grant_type=client_credentials http://{address(ports.oidc)}/token"
    Path("print-token").write_text(f"exec {request} -u secret:canary\n")
    by_command = "sasl.oauthbearer.token.command=sh print-token"
    copy(ports, "command", Path("clients/secret.properties").read_text() + by_command)


def networks(ports: argparse.Namespace) -> None:
    inline = {"truststore.certificates": "ca.pem", "keystore.certificate.chain": "strait.pem"}
    lines = [f"bootstrap.servers=broker.invalid:{ports.target_tls}", "security.protocol=SSL"]
    for key, file in {**inline, "keystore.key": "strait.key"}.items():
        lines.append(f"ssl.{key}=" + Path(file).read_text().replace("\n", " "))
    for protocol in ["socks5", "http"]:
        proxy = [f"proxy.url={protocol}://{address(ports.proxy)}", "proxy.username=strait", "proxy.password=canary"]
        copy(ports, protocol, "\n".join(lines + proxy))
        assert_refused("\n".join(lines + proxy).replace("=canary", "=wrong-canary"), f"the proxy {protocol}://")
    copy(ports, "address-map", "\n".join([*lines, "address.map=broker.invalid=127.0.0.1"]))


class Relay(HTTPServer):
    """Passes token requests to the provider. The outage begins with the second renewal, which is the worst moment."""

    def __init__(self, provider: int) -> None:
        super().__init__(("127.0.0.1", 0), RelayHandler)
        self.provider = provider
        self.issued: list[float] = []
        self.dropped: list[float] = []

    def is_down(self) -> bool:
        return len(self.issued) == 2 and (not self.dropped or time.monotonic() < self.dropped[0] + OUTAGE_SECONDS)


class RelayHandler(BaseHTTPRequestHandler):
    server: Relay

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        if self.server.is_down():
            self.server.dropped.append(time.monotonic())
            return
        provider = http.client.HTTPConnection("127.0.0.1", self.server.provider)
        provider.request("POST", "/token", body, dict(self.headers.items()))
        response = provider.getresponse()
        answer = response.read()
        self.server.issued.append(time.monotonic())
        self.send_response_only(response.status)
        self.send_header("content-length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)


def renewal(ports: argparse.Namespace) -> None:
    seconds = int(os.environ.get("STRAIT_RENEWAL_SECONDS", "600"))
    relay = Relay(ports.oidc)
    threading.Thread(target=relay.serve_forever, daemon=True).start()
    target = Path("clients/secret.properties").read_text().replace(address(ports.oidc), address(relay.server_port))
    source = target.replace(address(ports.target_oauth), address(ports.source_oauth))
    create(ports.source, "renewal")
    producer = Producer({"bootstrap.servers": address(ports.source), "enable.idempotence": True})
    records, end = 0, time.monotonic() + seconds
    with copying("renewal", source, target, "renewal"):
        while time.monotonic() < end:
            produce(producer, "renewal", range(records, records + 60))
            records += 60
            time.sleep(0.25)
        read(ports.target, "renewal.renewal", records)
    assert_exact(ports.target, "renewal.renewal", records)
    intervals = [round(later - earlier, 1) for earlier, later in itertools.pairwise(relay.issued)]
    log = Path("renewal.log").read_text()
    print(f"renewal: {records} records in {seconds} s, once and in order")
    print(f"  {len(relay.issued)} tokens at intervals of {intervals} s; {len(relay.dropped)} requests in the outage")
    assert relay.dropped and len(relay.issued) > 2 and min(intervals) >= RENEWAL_SECONDS
    assert f"the token endpoint http://{address(relay.server_port)}/token is unreachable" in log
    assert not re.search("not authorized|unauthorized", log), "the outage was reported as a refusal"


def main() -> None:
    checks = {"logins": logins, "networks": networks, "renewal": renewal}
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ["source", "source-oauth", "target", "target-oauth", "target-tls", "oidc", "proxy"]:
        parser.add_argument(f"--{name}", type=int, required=True, metavar="PORT")
    parser.add_argument("checks", nargs="*")
    arguments = parser.parse_args()
    for name in arguments.checks or checks:
        checks[name](arguments)


if __name__ == "__main__":
    main()
