"""Compares the journals of a period with the logs at the brokers."""

import time
from collections import Counter, defaultdict
from itertools import pairwise

from clusters import PARTITIONS, Cluster, Record
from waiting import Failure, clock, until
from workload import PROGRESS, Application, Event, Workload

# A record's topic, partition and value. No application sends the same one twice.
Identity = tuple[str, int, str]


def identity(record: Record) -> Identity:
    return record.topic, record.partition, record.value


def record_of(event: Event) -> Record:
    topic, partition, offset, value = event.detail.split()
    return Record(topic, int(partition), int(offset), value)


def reader(role: str) -> str:
    """The members of a group read each record together."""
    return role.partition("-")[0]


def readers(application: Application) -> set[str]:
    return {reader(role) for role in application.roles} - {"idempotent", "transactional", "streams"}


def transaction(application: Application, event: Event) -> list[Identity]:
    return [(f"{application.prefix}.txn", partition, event.detail.split()[0]) for partition in range(PARTITIONS)]


def confirmed(application: Application, since: float, end: float) -> dict[Identity, Event]:
    """The records that were acknowledged or committed in a period."""
    found: dict[Identity, Event] = {}
    for event in application.events("acked", "committed", since=since):
        identities = [identity(record_of(event))] if event.kind == "acked" else transaction(application, event)
        found |= dict.fromkeys(identities if event.time <= end else [], event)
    return found


def unanswered(application: Application, since: float, end: float) -> list[Event]:
    answers = application.events("acked", "committed", "aborted")
    answered = {(event.role, event.detail.split()[-1 if event.kind == "acked" else 0]) for event in answers}
    sent = application.events("sent", since=since)
    return [event for event in sent if event.time <= end and (event.role, event.detail) not in answered]


def unread(application: Application, records: dict[Identity, Event]) -> list[str]:
    read = {(reader(event.role), identity(record_of(event))) for event in application.events("read")}
    return [
        f"{clock(event.time)} {application.name} {name} has not read {record}"
        for record, event in records.items()
        for name in sorted(readers(application))
        if (name, record) not in read
    ]


class Audit:
    """The findings from `since` until now, by kind. Each check chooses the kinds that fail it.

    error, fatal, aborted, notice, rebalance   what the journals call so; a rebalance is one of a classic group
    idle             a role has not gone on
    unanswered       a record was neither acknowledged nor refused
    lost, doubled    a confirmed record is missing in the active cluster's log; a record is there twice
    misplaced        a record was acknowledged or read with an offset at which that log does not have it
    skipped          a consumer has not read a confirmed record
    reread           a consumer has read a record again; `kip848` counts those of KIP-848 members instead
    """

    def __init__(self, workload: Workload, active: Cluster, since: float) -> None:
        # The copy of the list keeps the journals within reach after the applications are killed.
        self.workload, self.active, self.since = Workload(list(workload)), active, since
        self.found: dict[str, list[str]] = defaultdict(list)
        workload.note_progress()
        self.found["idle"] = [finding for each in workload for finding in each.stuck.values()]
        self.end = time.time()
        self.confirmed = {each: confirmed(each, since, self.end) for each in workload}
        self.await_readers()
        self.topics = [f"{each.prefix}.{kind}" for each in workload for kind in ("plain", "txn")]
        self.log = active.read(self.topics)
        for each in workload:
            self.collect_reports(each)
            self.compare_writes(each)
            self.compare_reads(each)

    def await_readers(self) -> None:
        def have_read_all() -> bool:
            self.found["skipped"] = [line for each in self.workload for line in unread(each, self.confirmed[each])]
            return not self.found["skipped"]

        try:
            # After a lost connection, a member may have to wait for the session of its former self to end.
            until("the consumers", have_read_all, 60, interval=0.5)
        except Failure:
            self.found["skipped"].sort()

    def collect_reports(self, application: Application) -> None:
        for event in application.events("error", "fatal", "aborted", "notice", "rebalance", since=self.since):
            is_expected = event.kind == "rebalance" and reader(event.role) == "kip848"
            self.found["kip848 rebalance" if is_expected else event.kind].append(application.describe(event))
        if application.process.poll() is not None:
            self.found["fatal"].append(f"{clock()} {application.name} has ended")
        # The records of the last two seconds may still be on their way.
        self.found["unanswered"] += map(application.describe, unanswered(application, self.since, self.end - 2))

    def compare_writes(self, application: Application) -> None:
        offsets = defaultdict(list)
        for stored in self.log:
            offsets[identity(stored)].append(stored.offset)
        for record, event in self.confirmed[application].items():
            line = f"{application.describe(event)}, but {self.active.name} has it at the offsets {offsets[record]}"
            if len(offsets[record]) != 1:
                self.found["doubled" if offsets[record] else "lost"].append(line)
            # The answer to a repeated batch may have no offset.
            elif event.kind == "acked" and record_of(event).offset not in (*offsets[record], -1):
                self.found["misplaced"].append(line)

    def compare_reads(self, application: Application) -> None:
        stored, seen = {record._replace(key="") for record in self.log}, set()
        for event in application.events("read"):
            record = record_of(event)
            if self.since <= event.time <= self.end:
                if record not in stored:
                    self.found["misplaced"].append(f"{application.describe(event)}, which {self.active.name} lacks")
                if (reader(event.role), identity(record)) in seen:
                    kind = "kip848" if reader(event.role) == "kip848" else "reread"
                    self.found[kind].append(f"{application.describe(event)}, for the second time")
            seen.add((reader(event.role), identity(record)))

    def compare_standby(self, standby: Cluster) -> None:
        """The standby must get the same records at the same offsets."""

        def is_equal() -> bool:
            copy = set(standby.read(self.topics))
            differences = [f"{standby.name} lacks {record}" for record in self.log if record not in copy]
            counts = Counter(map(identity, copy))
            differences += [f"{standby.name} has {record} twice" for record, count in counts.items() if count > 1]
            self.found["standby"] = differences
            return not differences

        try:
            until("the copy", is_equal, 30, interval=1)
        except Failure:
            self.found["standby"].sort()

    def compare_counts(self, clusters: list[Cluster]) -> int:
        """Streams must count each input once. Returns the total, which is 0 without a Streams application."""
        total = 0
        for application in (each for each in self.workload if "streams" in each.roles):
            topic = f"{application.prefix}.counts"
            inputs = Counter(record.key for record in self.log if record.topic == f"{application.prefix}.plain")

            def outputs(topic: str = topic, inputs: Counter[str] = inputs) -> list[Record] | None:
                records = self.active.read([topic])
                return records if Counter(record.key for record in records) >= inputs else None

            committed = until("Streams to count its input", outputs, 45, interval=1)
            latest = Counter(record.key for record in self.active.read([f"{application.prefix}.plain"]))
            for key in inputs:
                counts = [int(record.value) for record in committed if record.key == key]
                if counts != list(range(1, len(counts) + 1)) or len(counts) > latest[key]:
                    wrong = [pair for pair in pairwise(counts) if pair[1] != pair[0] + 1]
                    self.found["miscounted"].append(f"Streams counted {len(counts)} of {latest[key]} {key}: {wrong}")
            # Streams repeats an aborted transaction without telling the application.
            for cluster in clusters:
                written = Counter((record.key, record.value) for record in cluster.read([topic], "read_uncommitted"))
                repeated = [count for count, times in written.items() if times > 1]
                self.found["aborted"] += [f"Streams wrote {count} twice at {cluster.name}" for count in repeated]
            total += inputs.total()
        return total

    def longest_pause(self, *kinds: str) -> str:
        """The longest time between two records of a producer or a reader, which includes their usual interval."""
        pauses = [(0.0, "none")]
        for each in self.workload:
            times: dict[str, list[float]] = defaultdict(list)
            for event in each.events(*kinds, since=self.since):
                times[reader(event.role)] += [event.time] if event.time <= self.end else []
            for name, moments in times.items():
                pauses += [(after - before, f"{each.name} {name}") for before, after in pairwise(moments)]
        return "{:.1f} s ({})".format(*max(pauses))

    def figures(self) -> str:
        counts = {kind: len(lines) for kind, lines in self.found.items()}
        parts = [
            f"{sum(map(len, self.confirmed.values()))} records",
            f"longest pause of a producer {self.longest_pause(*PROGRESS[:2])}",
            f"of a consumer {self.longest_pause(*PROGRESS[2:])}",
            f"{counts.pop('aborted', 0)} aborts",
            f"{counts.pop('rebalance', 0)} rebalance callbacks",
        ]
        names = {"kip848": "reread by KIP-848 members", "kip848 rebalance": "callbacks of KIP-848 members"}
        return ", ".join(parts + [f"{names.get(kind, kind)}: {count}" for kind, count in counts.items() if count])

    def problems(self, *kinds: str) -> list[str]:
        """The first findings of each kind."""
        return [f"{kind}: {line}" for kind in kinds for line in first_of_each_library(self.found[kind])]


def first_of_each_library(lines: list[str]) -> list[str]:
    firsts: dict[tuple[str, ...], str] = {}
    for line in sorted(lines):
        firsts.setdefault(tuple(line.split()[1:3]), line)
    return list(firsts.values())[:8]
