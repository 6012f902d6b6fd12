"""The running applications, and what their journals say."""

import json
import subprocess
import time
from collections.abc import Iterator
from typing import NamedTuple

from install import Library
from stage import Stage
from waiting import Failure, clock, until

PROGRESS = ("acked", "committed", "read", "counted")


class Event(NamedTuple):
    time: float
    role: str
    kind: str
    detail: str


def topics_of(name: str, roles: list[str]) -> dict[str, dict[str, str]]:
    topics: dict[str, dict[str, str]] = {f"{name}.plain": {}, f"{name}.txn": {}}
    if "streams" in roles:
        topics |= {f"{name}.counts": {}, f"{name}.streams-counts-changelog": {"cleanup.policy": "compact"}}
    return topics


class Application:
    """One process, which plays all roles of one library."""

    def __init__(self, stage: Stage, library: Library, bootstrap: str, *java_options: str) -> None:
        self.name, self.roles, self.prefix = library.name, library.roles, stage.prefix + library.name
        journal = stage.logs / f"{self.prefix}.journal"
        command = [*library.command(*java_options), self.prefix, bootstrap, stage.file("ca.pem"), *self.roles]
        with journal.open("wb") as output, (stage.logs / f"{self.prefix}.log").open("wb") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=log, cwd=stage.folder)
        self.journal, self.unfinished_line = journal.open(), ""
        self.history: list[Event] = []
        # The roles for which nobody waits any more, each with the finding that says so.
        self.stuck: dict[str, str] = {}

    def events(self, *kinds: str, since: float = 0) -> list[Event]:
        *lines, self.unfinished_line = (self.unfinished_line + self.journal.read()).split("\n")
        for milliseconds, role, kind, detail in map(json.loads, lines):
            self.history.append(Event(milliseconds / 1000, role, kind, detail))
        return [event for event in self.history if event.kind in kinds and event.time >= since]

    def describe(self, event: Event) -> str:
        return f"{clock(event.time)} {self.name} {event.role} {event.kind}: {event.detail[:300]}"

    def dead_roles(self) -> set[str]:
        return set(self.roles) if self.process.poll() is not None else {event.role for event in self.events("fatal")}

    def idle_roles(self, since: float) -> set[str]:
        """The roles that live and have done nothing since then. A consumer is not idle if its producers are dead."""
        dead = self.dead_roles() | set(self.stuck)
        expected = {"idempotent", "transactional"} if dead & {"idempotent", "transactional"} else set(self.roles)
        return expected - dead - {event.role for event in self.events(*PROGRESS, since=since)}

    def stop(self) -> None:
        """Closes its input, after which Java ends its transactions and leaves its groups."""
        assert self.process.stdin
        self.process.stdin.close()
        until(f"the end of {self.name}", lambda: self.process.poll() is not None)


class Workload:
    def __init__(self, applications: list[Application]) -> None:
        self.applications = applications

    def __iter__(self) -> Iterator[Application]:
        return iter(self.applications)

    def described(self, *kinds: str, since: float) -> list[str]:
        return sorted(each.describe(event) for each in self for event in each.events(*kinds, since=since))

    def await_progress(self, seconds: float = 60) -> None:
        """Waits until each role has written or read another record."""
        since = time.time()

        def all_work() -> bool:
            if idle := [f"{each.name} {role} is idle" for each in self for role in sorted(each.idle_roles(since))]:
                raise Failure(*idle)
            return True

        until("all applications to continue", all_work, seconds)

    def note_progress(self) -> None:
        """Waits likewise, but leaves the roles that do not continue to the audit, so that a check can finish."""
        since = time.time()
        try:
            self.await_progress()
        except Failure:
            for each in self:
                for role in each.idle_roles(since):
                    each.stuck[role] = f"{clock(since)} {each.name} {role} has done nothing in the next minute"

    def await_stable(self) -> None:
        """Waits until all roles work, and no group has rebalanced for longer than a heartbeat interval."""
        self.await_progress(180)
        until("stable groups", lambda: not self.described("rebalance", since=time.time() - 6))
        self.await_progress()
        if dead := [f"{each.name} {role} did not start" for each in self for role in sorted(each.dead_roles())]:
            raise Failure(*self.described("fatal", since=0), *dead)

    def kill(self) -> None:
        for each in self:
            each.process.kill()
            each.process.wait()
        self.applications = []
