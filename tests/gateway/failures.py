"""Lost clusters, daemons and instances: checks 5, 6, 7 and 9."""

import re
import threading
import time
from functools import partial
from signal import SIGCONT, SIGSTOP, SIGTERM

from audit import Audit
from clusters import Cluster
from stage import Stage
from suite import DAMAGE, Result, Suite
from waiting import Failure, clock, require, until
from wire import TOPIC_AUTHORIZATION_FAILED, Connection, Message, batch, produce_error, produce_request

STEP = re.compile(r'starting a step of the failover operation.*step="?(\w+)')
FORWARD_NAMES = {
    "close_target": "close_source",
    "await_quiet_target": "await_quiet_source",
    "open_source": "open_target",
}


def source_is_killed(suite: Suite) -> Result:
    """After a failover, all consumers read every new record, and transactional producers continue."""
    began, stage = suite.set_up_applications(), suite.stage
    source = stage.active()
    target = stage.other(source)
    until("a flow that is ready", lambda: stage.move_command(target, "--dry-run"), interval=1)
    source.kill()
    killed = time.time()
    until("a failover", lambda: stage.move_command(target, "--accept-loss", "--dry-run")["kind"] == "failover", 90, 1)
    # Whatever is acknowledged from now on comes from the target.
    since = time.time()
    operation = stage.try_move(target, "--accept-loss")
    require(operation["state"] == "done", f"the failover was aborted: {operation['aborted_because']}")
    took = time.time() - killed
    audit = Audit(suite.workload, target, since)
    problems = audit.problems("lost", "skipped", "idle") + suite.workload.described("fatal", since=began)
    audit.since = began
    return Result(f"failed over {took:.1f} s after the kill, {audit.figures()}", problems)


def write_across_suspension(stage: Stage, *options: str) -> tuple[str, list[str]]:
    """Sends writes to a suspended instance, switches, and lets it continue."""
    old, instance, topic = stage.active(), stage.instances[0], f"{stage.prefix}suspended"
    new, port = stage.other(old), stage.connect().leader_port(topic) - stage.port + instance.port
    connections = {f"at-{old.name}-{number}": stage.connect(port) for number in range(6)}
    for value, connection in connections.items():
        require(connection.produce(topic, batch(f"before-{value}")) == 0, "a write before the suspension was refused")
    instance.send_signal(SIGSTOP)
    values = list(connections)
    for value in values[:3]:
        connections[value].send("Produce", 9, produce_request(topic, batch(value)))
    # Transactions that wait for the suspended instance abort a move, until their clients have found the other one.
    until("a move that is not aborted", lambda: stage.try_move(new, *options)["state"] == "done", 180)
    for value in values[3:]:
        connections[value].send("Produce", 9, produce_request(topic, batch(value)))
    instance.send_signal(SIGCONT)
    outcomes = {value: outcome(connection) for value, connection in connections.items()}
    stage.await_instances()
    until("the instance to follow", lambda: instance.metric("strait_gateway_active", f'cluster="{new.name}"'))
    # The old cluster is read first, because the reverse flow adds to it.
    at_old, at_new = set(old.read([topic])), set(new.read([topic]))
    acknowledged = {value for value, result in outcomes.items() if result == "acknowledged"}
    problems = [f"{old.name} has taken {record} after the switch" for record in at_old - at_new]
    missing = acknowledged - {record.value for record in at_new}
    problems += [f"{value} was acknowledged, but {new.name} lacks it" for value in missing]
    return " or ".join(sorted(set(outcomes.values()))), problems


def outcome(connection: Connection) -> str:
    try:
        error = produce_error(connection.receive("Produce", 9))
    except TimeoutError:
        return "not answered"
    except OSError:
        return "closed"
    return f"error {error}" if error else "acknowledged"


def instance_is_suspended(suite: Suite) -> Result:
    """An instance that is suspended across a switch gets no write acknowledged by the old cluster."""
    since = suite.set_up_applications()
    with_acls, problems = write_across_suspension(suite.stage)
    audit = suite.audit(since)
    # Only the lease protects this switch. It leaves both sides open, which no later check expects.
    suite.discard()
    by_lease, more = write_across_suspension(suite.set_up(), "--no-deny-writes")
    suite.discard()
    figures = f"late writes: {with_acls} with ACLs, {by_lease} with only the lease; {audit.figures()}"
    return Result(figures, problems + more + audit.problems(*DAMAGE))


class OpenSides(threading.Thread):
    """Keeps asking all brokers whether the applications may write, by a Produce to a partition that does not exist."""

    def __init__(self, stage: Stage) -> None:
        super().__init__(daemon=True)
        self.stage, self.stopping = stage, threading.Event()
        self.connections = {
            cluster: [stage.connect(cluster.port("SASL", broker)) for broker in cluster.brokers]
            for cluster in stage.clusters
        }
        self.seen_open: set[str] = set()
        self.problems: list[str] = []
        self.samples = 0

    def is_open(self, cluster: Cluster) -> bool:
        topic = f"{self.stage.prefix}open"
        errors = [connection.produce(topic, batch("probe"), 99) for connection in self.connections[cluster]]
        is_open = any(error != TOPIC_AUTHORIZATION_FAILED for error in errors)
        self.seen_open |= {cluster.name} if is_open else set()
        return is_open

    def run(self) -> None:
        try:
            while not self.stopping.wait(0.1):
                # West is asked between two questions to east, so a switch in between cannot look like an overlap.
                if all([self.is_open(cluster) for cluster in (self.stage.east, self.stage.west, self.stage.east)]):
                    self.problems.append(f"{clock()} both sides are open")
                self.samples += 1
        except (OSError, Failure) as error:
            self.problems.append(f"{clock()} the brokers could not be asked: {error!r}")


def forward_name(step: str) -> str:
    """A step of the way back counts as the one that does the same on the way there."""
    return FORWARD_NAMES.get(step, step.removesuffix("_back"))


def move_with_kills(stage: Stage, to: Cluster, killed: list[str]) -> Message:
    """Kills at each step that is not yet in `killed`, and adds it. A step that ends too soon is left for later."""
    with stage.daemon.log.open() as log:
        log.seek(0, 2)
        ended: list[Message] = []
        operation_ids: list[str] = []
        # The first steps can be over before the command returns.
        starter = threading.Thread(target=lambda: operation_ids.extend(begin_despite_kills(stage, to)), daemon=True)
        starter.start()
        asked = time.monotonic()

        def latest_step() -> str | None:
            steps = STEP.findall(log.read())
            return forward_name(steps[-1]) if steps else None

        def has_ended() -> bool:
            nonlocal asked
            if (step := latest_step()) and step not in killed:
                stage.daemon.stop()
                instance = stage.instances[len(killed) % 2]
                instance.stop()
                step = latest_step() or step
                stage.note(f"killed the daemon and {instance.file.stem} at {step}")
                killed.append(step)
                instance.start()
                stage.daemon.start()
            elif operation_ids and time.monotonic() > asked + 0.5:
                asked = time.monotonic()
                ended.extend(filter(None, [stage.has_ended(operation_ids[0])]))
            return bool(ended)

        until(f"the end of the move to {to.name}", has_ended, 400, interval=0.002)
    stage.await_instances()
    return ended[0]


def begin_despite_kills(stage: Stage, to: Cluster) -> list[str]:
    """The daemon can be killed before it answers, so the id comes from a later question."""

    def latest() -> str:
        try:
            return str(stage.rest("operation")["id"])
        except OSError as error:
            if getattr(error, "code", None) == 404:
                return "none"
            raise

    before = until("the latest operation", latest)

    def started() -> str:
        if latest() in (before, "none"):
            stage.move_command(to, "--no-wait")
        require(latest() not in (before, "none"), "the move is not listed")
        return latest()

    return [until("a move to start", started, interval=1)]


def kills_at_every_step(suite: Suite) -> Result:
    """The daemon and then an instance are killed at every step. Nothing is lost, and both sides are never open."""
    since, stage = suite.set_up_applications(), suite.stage
    sides = OpenSides(stage)
    sides.start()
    wanted: set[str] = set()
    killed: list[str] = []
    states: list[str] = []
    try:
        while states.count("done") < 2 or wanted - set(killed):
            require(len(states) < 25, f"25 moves ended as {states}, without a kill at {wanted - set(killed)}")
            to = stage.other(stage.active())
            plan = until("a plan", partial(stage.move_command, to, "--dry-run"), interval=1)
            wanted |= set(map(forward_name, plan["steps"]))
            states.append(move_with_kills(stage, to, killed)["state"])
        audit = suite.audit(since)
    finally:
        sides.stopping.set()
    sides.join()
    if sides.seen_open != {"east", "west"}:
        sides.problems.append(f"only {sides.seen_open} was ever seen open")
    if audit.found["fatal"] or audit.found["idle"]:
        suite.discard()
    figures = f"{len(killed)} kills at {len(wanted)} steps, {states.count('done')} moves done"
    figures += f" and {states.count('aborted')} aborted, {sides.samples} samples of both sides, {audit.figures()}"
    return Result(figures, sides.problems[:3] + audit.problems(*DAMAGE, "idle"))


def instances_restart_alone(suite: Suite) -> Result:
    """All instances restart one by one while the standby and the daemon are down, and clients continue."""
    stage = suite.stage
    # The standby is still down if this check follows a failover.
    if not suite.is_set_up or all(cluster.is_up() for cluster in stage.clusters):
        suite.set_up_applications()
        stage.other(stage.active()).kill()
    active, since = stage.active(), time.time()
    stage.daemon.stop()
    for instance in stage.instances:
        instance.stop(SIGTERM)
        instance.start()
        stage.await_instances()
        suite.workload.await_progress()
    audit = Audit(suite.workload, active, since)
    suite.discard()
    return Result(f"{len(stage.instances)} restarts, {audit.figures()}", audit.problems(*DAMAGE, "fatal", "idle"))
