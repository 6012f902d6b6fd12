"""What `check`, `make` and `surface/collect` share: the modules of the previous release, and what this one needs besides."""

import atexit
import contextlib
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import urllib.error
import urllib.request

HERE = os.path.dirname(os.path.realpath(__file__))
PREVIOUS = os.path.join(os.path.dirname(HERE), "3adb109")
sys.path.insert(0, PREVIOUS)

import servers  # noqa: E402
from contents import committed, copied, digest_of_first  # noqa: E402
from kafka import Broker, Reader, Writer, batch, crc32c  # noqa: E402

# Secrets of configuration/tokens. They open nothing but the daemons that are started here.
TOKENS = {"prometheus": "viewer-of-the-fixture", "alice": "operator-of-the-fixture", "night shift": "second-operator",
          "deploy": "admin-of-the-fixture"}
APPLICATION = ("SCRAM-SHA-256", "app", "writes")
STATE = "__strait_state"
STARTED = []
# Seconds for the start of a broker or a daemon.
servers.wait_for.__defaults__ = (max(120, servers.PATIENCE),)


def use_ports(number):
    """Fifty from 28000 on for each number, so that parts which run at once never want the same."""
    servers.PORTS = range(28000 + 50 * number, 28050 + 50 * number)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


@atexit.register
def end_all():
    """Also a process that never answered, and so has no `with` block."""
    for server in STARTED:
        if hasattr(server, "process"):
            server.__exit__()


@contextlib.contextmanager
def held_port(listens=False):
    """A socket of our own. Unless it listens, connections to it are refused."""
    with socket.socket() as held:
        held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        held.bind(("127.0.0.1", servers.free_port()))
        if listens:
            held.listen()
        yield held


def address(held):
    return "127.0.0.1:%d" % held.getsockname()[1]


# ---- brokers

class Insider(Broker):
    """A client whose id begins with `strait`, which also reads topics whose clients are sent away."""

    def exchange(self, frame):
        return super().exchange(frame[:8] + b"\0\6strait" + frame[15:])


class WithOptions(servers.Server):
    """Stands between the previous release's broker and its process, and adds options."""

    def __init__(self, name, arguments, *rest):
        super().__init__(name, [*arguments, *self.options], *rest)


class Cluster(servers.BrokerServer, WithOptions):
    def __init__(self, binary, folder, name, options=()):
        STARTED.append(self)
        self.options = options
        super().__init__(binary, folder, name)

    def answers(self):
        """A broker that joins a cluster listens before it serves."""
        self.ensure_runs()
        try:
            self.broker = Insider(self.port, timeout=120)
            return self.broker.ask("ApiVersions", software="check", version="1")
        except OSError:
            return None

    def copy(self, name):
        """What a partition such as `orders-0` holds, wherever its records lie."""
        topic, index = name.rsplit("-", 1)
        if topic not in self.broker.topics():
            return "there is no such topic"
        return copied(list(self.broker.records(topic, int(index), 1)))

    def read_next(self, group):
        """The record that a group reads next, by partition."""
        return {name: digest_of_first(self.broker.records(name.rsplit("-", 1)[0], int(name.rsplit("-", 1)[1]), 1, known[0]))
                for name, known in committed(self.broker, group).items()}

    def takes_writes(self, topic):
        """Whether the application may write to partition 0. If so, it has."""
        return self.connect(APPLICATION).produce(topic, 0, batch([b"of the application"], 0))[0] == 0


@contextlib.contextmanager
def clusters(binary, folder, *names):
    with contextlib.ExitStack() as stack:
        yield {name: stack.enter_context(Cluster(binary, os.path.join(folder, name), name)) for name in names}


# ---- daemons

class Daemon(servers.Replicator):
    """With `tls`, a context of the module `ssl`, it is asked by https."""

    def __init__(self, binary, folder, brokers, configuration, environment=None, tls=None, token=TOKENS["deploy"]):
        STARTED.append(self)
        self.tls, self.token = tls, token
        super().__init__(binary, folder, brokers, configuration, environment)

    @property
    def address(self):
        return "%s://127.0.0.1:%d" % ("https" if self.tls else "http", self.port)

    def call(self, method, path, body=None, token=None, tls=None, headers=None):
        """Status, content type and text of any answer."""
        headers = {"content-type": "application/json", **({"authorization": "Bearer " + token} if token else {}), **(headers or {})}
        request = urllib.request.Request(self.address + path, None if body is None else json.dumps(body).encode(), headers,
                                         method=method)
        handlers = [urllib.request.ProxyHandler({})] + [urllib.request.HTTPSHandler(context=tls or self.tls)] * bool(self.tls)
        try:
            answer = urllib.request.build_opener(*handlers).open(request, timeout=120)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            return answer.getcode(), answer.headers.get("content-type", ""), answer.read().decode()

    def ask(self, path, body=None, method=None, who=None):
        """The answer to a call below /v1 that has to work."""
        method = method or ("GET" if body is None else "POST")
        status, _, text = self.call(method, "/v1/" + path, body, TOKENS[who] if who else self.token)
        if status >= 300:
            raise RuntimeError("%s /v1/%s: %d %s" % (method, path, status, text))
        return json.loads(text)

    def flow(self, flow, part="", *arguments, **named):
        return self.ask("flows/" + flow + (part if part[:1] in "?" else "/" + part), *arguments, **named)

    def changed(self, flow):
        """Settings that were changed by REST, with who, when and why."""
        return {one["key"]: one for one in self.flow(flow, "config")["values"] if one["origin"] == "rest"}

    def active(self, flow):
        found = self.flow(flow, "active")
        return {name: found[name] for name in ("side", "groups_side", "cluster")}

    def losses(self, flow):
        return sorted("%(topic)s-%(partition)d: %(reason)s from %(first_offset)d to %(last_offset)d" % one
                      for one in self.flow(flow, "ledger")["ledger"])


def command(binary, folder, *arguments, given=None, **environment):
    """Runs a command at home in `folder`, without what the caller's environment says to Strait."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("STRAIT_", "XDG_"))}
    return subprocess.run([binary, *arguments], cwd=folder, input=given or "", capture_output=True, text=True, timeout=120,
                          env={**inherited, "HOME": folder, "NO_COLOR": "1", **environment})


def printed(binary, folder, *arguments, **environment):
    """What a command prints that has to work."""
    done = command(binary, folder, *arguments, **environment)
    if done.returncode:
        raise RuntimeError("strait %s: exit status %d: %s" % (" ".join(arguments), done.returncode, done.stderr or done.stdout))
    return done.stdout


def shown_metadata(binary, folder, section, *arguments):
    """A section of `strait metadata show`, without what is written for people."""
    rows = json.loads(printed(binary, folder, "metadata", "show", section, *arguments, "-o", "json"))
    if section == "summary":
        return {row["name"]: row["value"] for row in rows}
    return [{name: value for name, value in row.items() if (section, name) != ("log", "fields")} for row in rows]


# ---- records of settings in the state topic, as this release writes them

SETTING = b"\1\0\14"


def texts(*values):
    out = Writer()
    for value in values:
        out.varint(len(value.encode()))
        out.out += value.encode()
    return bytes(out.out)


def stored_settings(broker):
    """The newest value of each by flow and name: its JSON, and the bytes that follow it."""
    def text(reader):
        return bytes(reader.take(reader.varint())).decode()

    found = {}
    for _, _, key, value, _ in broker.records(STATE, 0):
        if key.startswith(SETTING):
            key, value = Reader(key, len(SETTING)), value and Reader(value, len(SETTING))
            found[text(key), text(key)] = value and (text(value), bytes(value.data[value.at:]))
    return {name: value for name, value in found.items() if value}


def store(broker, key, value, time):
    """Adds a record to the state topic; no value removes the key."""
    record, size = Writer(), Writer()
    record.out += b"\0\0\0"
    for part in (key, value):
        record.varint(1 if part is None else 2 * len(part))
        record.out += part or b""
    record.varint(0)
    size.varint(2 * len(record.out))
    covered = struct.pack(">hiqqqhii", 0, 0, time, time, -1, -1, -1, 1) + size.out + record.out
    if error := broker.produce(STATE, 0, struct.pack(">qiibI", 0, len(covered) + 9, -1, 2, crc32c(covered)) + covered)[0]:
        raise RuntimeError("the state topic refuses a record: error %d" % error)
