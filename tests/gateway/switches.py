"""Planned switches: checks 1 to 4 and 8."""

import logging
import time
from dataclasses import dataclass
from functools import cache
from typing import Any

from audit import Audit
from clusters import Cluster
from confluent_kafka import KafkaError, KafkaException, Producer
from stage import Stage
from suite import DAMAGE, DISTURBANCE, Result, Suite
from waiting import Failure, require, until
from wire import Connection, Message, batch

# The bits of a producer id that the broker has chosen. The gateway puts its marks above them.
REAL_ID = (1 << 40) - 1
KIP848_SESSION_SECONDS = 45
SILENT = logging.Logger("librdkafka", logging.CRITICAL + 1)


def without_gateway(suite: Suite) -> Result:
    """The applications pass the strictest audit directly at Kafka, so what other checks find is not their own fault."""
    suite.discard()
    suite.set_up_clusters()
    since = suite.start_applications(suite.stage.east.port("SASL"))
    for _ in range(5):
        suite.workload.await_progress()
    audit = Audit(suite.workload, suite.stage.east, since)
    counted = audit.compare_counts([suite.stage.east])
    suite.discard()
    problems = audit.problems(*DAMAGE, *DISTURBANCE, "aborted", "rebalance", "miscounted", "kip848")
    return Result(f"{audit.figures()}, Streams counted {counted}", problems)


def restart_without_gateway(suite: Suite) -> Result:
    """A library that fails here cannot follow a change of its leaders and coordinators, which every switch is."""
    suite.discard()
    suite.set_up_clusters()
    east = suite.stage.east
    since = suite.start_applications(east.port("SASL"))
    for _ in range(suite.switches):
        east.peer("stop", east.brokers[1])
        suite.workload.note_progress()
        east.start()
        east.elect_preferred_leaders()
        suite.workload.note_progress()
    audit = Audit(suite.workload, east, since)
    suite.discard()
    problems = audit.problems(*DAMAGE, *DISTURBANCE, "aborted", "rebalance")
    return Result(f"{suite.switches} restarts, {audit.figures()}", problems)


def transactional_producer(stage: Stage, name: str) -> Any:
    login = {"sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "app", "sasl.password": "app-secret"}
    tls = {"security.protocol": "SASL_SSL", "ssl.ca.location": stage.file("ca.pem")}
    own = {"transactional.id": stage.prefix + name, "transaction.timeout.ms": 300_000, "logger": SILENT}
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{stage.port}", **login, **tls, **own})
    producer.init_transactions(60)
    return producer


def commit(producer: Any, topic: str, value: str) -> None:
    producer.begin_transaction()
    producer.produce(topic, value, partition=0)
    producer.commit_transaction(30)


class Zombie:
    """A producer that does not know yet that another has taken its transactional id."""

    def __init__(self, stage: Stage, name: str) -> None:
        self.stage, self.name, self.topic = stage, name, f"{stage.prefix}zombies"
        self.fenced = transactional_producer(stage, name)
        commit(self.fenced, self.topic, f"{name}-before")
        self.successor = transactional_producer(stage, name)
        commit(self.successor, self.topic, f"{name}-successor")

    def is_fenced(self) -> bool:
        """Tries as an application would, which aborts and tries again unless the error is fatal."""
        for _ in range(3):
            try:
                try:
                    commit(self.fenced, self.topic, "zombie")
                    return False
                except KafkaException as error:
                    if not error.args[0].txn_requires_abort():
                        raise
                    self.fenced.abort_transaction(30)
            except KafkaException as error:
                return bool(error.args[0].fatal() or error.args[0].code() == KafkaError._FATAL)
        return False

    def problems(self) -> list[str]:
        problems = [] if self.is_fenced() else [f"{self.name} was not fenced"]
        try:
            commit(self.successor, self.topic, f"{self.name}-after")
        except KafkaException as error:
            problems.append(f"the successor of {self.name} cannot commit: {error}")
        values = [record.value for record in self.stage.active().read([self.topic], "read_uncommitted")]
        return problems + ([f"{self.name} has written a record"] if "zombie" in values else [])


@dataclass
class Series:
    audit: Audit
    counted: int
    longest_hold: float
    moves: list[str]
    zombies: list[str]


def hold_seconds(operation: Message) -> float:
    steps = {step["step"]: step for step in operation["steps"]}
    require({"hold_gateways", "switch_gateways"} <= set(steps), f"the move has ignored the gateways: {list(steps)}")
    return float(steps["switch_gateways"]["ended_at_ms"] - steps["hold_gateways"]["started_at_ms"]) / 1000


@cache
def series(suite: Suite) -> Series | Failure:
    """Checks 1 and 2 judge the same switches."""
    since, stage = suite.set_up_applications(), suite.stage
    try:
        early, late = Zombie(stage, "early-zombie"), Zombie(stage, "late-zombie")
        holds, zombies = [], []
        for number in range(suite.switches):
            holds.append(hold_seconds(stage.switch()))
            zombies += early.problems() if number == 0 else []
            suite.workload.note_progress()
        zombies += late.problems()
        audit = suite.audit(since)
        audit.compare_standby(stage.other(audit.active))
        return Series(audit, audit.compare_counts(stage.clusters), max(holds), list(stage.problems), zombies)
    except Failure as failure:
        return failure


def finished_series(suite: Suite) -> Series:
    if isinstance(outcome := series(suite), Failure):
        raise outcome
    return outcome


def libraries_cross_switches(suite: Suite) -> Result:
    """All libraries cross planned switches with no failed send, and no record lost, doubled or skipped."""
    run = finished_series(suite)
    figures = f"{suite.switches} switches, longest hold {run.longest_hold:.1f} s, {run.audit.figures()}"
    return Result(figures, run.moves + run.audit.problems(*DAMAGE, *DISTURBANCE, "standby"))


def switches_are_invisible(suite: Suite) -> Result:
    """No transaction aborts, no classic group rebalances, Streams counts exactly, and zombies stay fenced."""
    run = finished_series(suite)
    aborts, rebalances = len(run.audit.found["aborted"]), len(run.audit.found["rebalance"])
    commits = len(
        {event for events in run.audit.confirmed.values() for event in events.values() if event.kind == "committed"}
    )
    streams = f"Streams counted {run.counted}" if run.counted else "no Streams without the library java"
    figures = f"{commits} transactions, {aborts} aborts, {rebalances} rebalance callbacks, {streams}, 2 zombies"
    return Result(figures, run.audit.problems("fatal", "aborted", "rebalance", "miscounted") + run.zombies)


def kip848_members_return(suite: Suite) -> Result:
    """KIP-848 members survive a switch and a return within their session timeout."""
    require(any("kip848-1" in library.roles for library in suite.libraries), "this check needs the library java")
    since = suite.set_up_applications()
    there, back = suite.stage.switch(), suite.stage.switch()
    away = (back["ended_at_ms"] - there["ended_at_ms"]) / 1000
    audit = suite.audit(since)
    problems = audit.problems(*DAMAGE, *DISTURBANCE)
    if away >= KIP848_SESSION_SECONDS:
        problems.append(f"the return took {away:.0f} s, which is not within the members' session timeout")
    return Result(f"back after {away:.1f} s, {audit.figures()}", problems)


def producer_ids(connection: Connection, count: int) -> list[int]:
    for _ in range(count):
        connection.send("InitProducerId", 4, {"TransactionTimeoutMs": 60_000})
    responses = [connection.receive("InitProducerId", 4) for _ in range(count)]
    # A broker refuses requests while it asks the controller for more ids.
    return [response["ProducerId"] for response in responses if response["ErrorCode"] == 0]


def highest_producer_id(cluster: Cluster) -> int:
    connections = cluster.connections()
    return until("producer ids", lambda: max(id for each in connections for id in producer_ids(each, 1) or [0]))


def produce_once(stage: Stage, topic: str, records: bytes) -> None:
    def is_acknowledged() -> bool:
        error = stage.connect(stage.connect().leader_port(topic)).produce(topic, records)
        require(error == 0, f"Produce got the error {error}")
        return True

    until("an acknowledgement", is_acknowledged, 20)


def equal_producer_ids(suite: Suite) -> Result:
    """Two producers that got the same id from different clusters write the same sequences to one partition."""
    stage = suite.set_up()
    topic, connection = f"{stage.prefix}same-id", stage.connect()
    # A move uses up the ids of producers that have written. The other cluster must still reach one of these.
    goal = max(map(highest_producer_id, stage.clusters)) + 6000
    earlier: dict[int, int] = {}

    def has_enough() -> bool:
        earlier.update({id & REAL_ID: id for id in producer_ids(connection, 200)})
        return max(earlier, default=0) > goal

    until("producer ids of the first cluster", has_enough, interval=0)
    stage.switch()
    connection = stage.connect()
    equal = until("an equal id", lambda: [id for id in producer_ids(connection, 200) if id & REAL_ID in earlier], 60, 0)
    producers = {"first": earlier[equal[0] & REAL_ID], "second": equal[0]}
    sent = []
    for sequence in range(10):
        if sequence == 5:
            stage.switch()
        for name, producer_id in producers.items():
            sent.append(f"{name}-{sequence}")
            produce_once(stage, topic, batch(sent[-1], producer_id, 0, sequence))
    stored = [record.value for record in stage.active().read([topic])]
    problems = [] if stored == sent else [f"{sent} were acknowledged, but the log has {stored}"]
    return Result(
        f"id {equal[0] & REAL_ID} at both clusters, 2 switches, {len(stored)} of {len(sent)} records", problems
    )


def open_transaction_aborts_switch(suite: Suite) -> Result:
    """A transaction that stays open aborts the switch, and no client reports an error."""
    since, stage = suite.set_up_applications(), suite.stage
    active, topic = stage.active(), f"{stage.prefix}open"
    producer = transactional_producer(stage, "open")
    producer.begin_transaction()
    producer.produce(topic, "before", partition=0)
    require(producer.flush(30) == 0, "the open transaction cannot write")
    began = time.monotonic()
    operation = stage.try_move(stage.other(active))
    took = time.monotonic() - began
    require(operation["state"] == "aborted" and stage.active() is active, "the move was not aborted")
    require("hold_gateways" in [step["step"] for step in operation["steps"]], "the move was aborted before the hold")
    producer.produce(topic, "after", partition=0)
    producer.commit_transaction(30)
    audit = suite.audit(since)
    problems = audit.problems(*DAMAGE, *DISTURBANCE, "aborted", "notice", "rebalance")
    values = until("the open transaction's records", lambda: [record.value for record in active.read([topic])])
    if values != ["before", "after"]:
        problems.append(f"the open transaction has left {values}")
    return Result(f"aborted after {took:.1f} s, {audit.figures()}", problems)
