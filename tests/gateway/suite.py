"""What the checks share."""

import time
from dataclasses import dataclass, field

from audit import Audit
from install import LIBRARIES, Library
from stage import Stage
from workload import Application, Workload, topics_of

# The topics of the checks that send their own requests.
OWN_TOPICS = ["zombies", "same-id", "open", "suspended", "addresses", "certificates"]
BY_NAMES = Library("java-names", LIBRARIES["java"].version)
# The findings of an audit that no check with healthy clusters allows, and those that a planned switch adds.
DAMAGE = ("lost", "doubled", "misplaced", "skipped")
DISTURBANCE = ("fatal", "error", "idle", "unanswered", "reread")


@dataclass
class Result:
    figures: str
    problems: list[str] = field(default_factory=list)


class Suite:
    """Starts the stage and the applications when a check first needs them, and again after one has spoilt them."""

    def __init__(self, stage: Stage, libraries: list[Library], switches: int) -> None:
        self.stage, self.libraries, self.switches = stage, libraries, switches
        self.workload = Workload([])
        self.is_set_up = False

    def set_up_clusters(self, prefix: str | None = None) -> None:
        self.workload.kill()
        topics: dict[str, dict[str, str]] = {name: {} for name in OWN_TOPICS}
        for library in [*self.libraries, BY_NAMES]:
            topics |= topics_of(library.name, library.roles)
        self.stage.start_clusters(topics, prefix or self.stage.new_prefix())

    def set_up(self, prefix: str | None = None) -> Stage:
        """The stage with both clusters running."""
        if not self.is_set_up or not all(cluster.is_up() for cluster in self.stage.clusters):
            self.set_up_clusters(prefix)
            self.stage.start_strait()
            self.is_set_up = True
        return self.stage

    def start_applications(self, port: int) -> float:
        """Returns the time from which the applications were running steadily."""
        if not self.workload.applications:
            for library in self.libraries:
                self.workload.applications.append(Application(self.stage, library, f"127.0.0.1:{port}"))
            self.workload.await_stable()
        return time.time()

    def set_up_applications(self) -> float:
        return self.start_applications(self.set_up().port)

    def discard(self) -> None:
        self.workload.kill()
        self.stage.stop_strait()
        self.is_set_up = False

    def audit(self, since: float) -> Audit:
        return Audit(self.workload, self.stage.active(), since)
