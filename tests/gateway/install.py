"""The client libraries, each in a current and an old version, and how to install and start their applications."""

import hashlib
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCES = HERE / "applications"
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", HERE.parent.parent / "target"))
TOOLS = TARGET / "gateway"
KAFKA = HERE.parent / "peers/kafka"
JAVA = ["java", "-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.net.preferIPv4Stack=true"]
GO_MODULES = {"franz-go": ("github.com/twmb/franz-go", "franz.go"), "sarama": ("github.com/IBM/sarama", "sarama.go")}
PYTHON_PACKAGES = {
    "librdkafka": ("confluent-kafka", "with_librdkafka.py"),
    "kafka-python": ("kafka-python", "with_kafka_python.py"),
}
# The newest Python for which an old version of a package has a build.
OLD_PYTHONS = {"librdkafka-old": "3.13"}


@cache
def kafka_jars() -> Path:
    return Path(subprocess.check_output([KAFKA, "jars"], text=True).splitlines()[-1])


@dataclass(frozen=True)
class Library:
    name: str
    version: str

    @property
    def family(self) -> str:
        return self.name.removesuffix("-old").removesuffix("-names")

    @property
    def roles(self) -> list[str]:
        roles = ["idempotent", "transactional", "member-1", "member-2"]
        if self.family == "java":
            roles += ["latest", "groupless", "groupless_latest"]
        if self.name == "java":
            roles += ["kip848-1", "kip848-2", "streams"]
        return roles

    @property
    def folder(self) -> Path:
        return TOOLS / f"{self.family}-{self.version}"

    def command(self, *java_options: str) -> list[str]:
        """Installs the application if necessary, and returns the command that starts it."""
        self.folder.mkdir(parents=True, exist_ok=True)
        if self.family == "java":
            self.build_java()
            logging = [
                f"-Dorg.slf4j.simpleLogger.{key}" for key in ("showDateTime=true", "dateTimeFormat=HH:mm:ss.SSS")
            ]
            return [*JAVA, *logging, *java_options, "-cp", f"{self.folder}:{self.folder}/*", "Application"]
        if self.family in GO_MODULES:
            self.build_go()
            return [str(self.folder / "application")]
        script = SOURCES / PYTHON_PACKAGES[self.family][1]
        return ["env", f"PYTHONPATH={self.python_path()}", self.python(), "-B", str(script)]

    def build(self, sources: list[Path], *commands: list[str]) -> None:
        digest = hashlib.sha256(b"".join(source.read_bytes() for source in sources)).hexdigest()
        stamp = self.folder / "built"
        if stamp.exists() and stamp.read_text() == digest:
            return
        print(f"installing {self.family} {self.version}", file=sys.stderr)
        for source in sources:
            shutil.copy(source, self.folder)
        for command in commands:
            done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
            if done.returncode:
                sys.exit(f"{' '.join(command)} failed:\n{done.stdout}{done.stderr}")
        stamp.write_text(digest)

    def build_java(self) -> None:
        goal = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
        fetch = ["mvn", "--quiet", "--batch-mode", f"-Dkafka.version={self.version}", goal, "-DoutputDirectory=."]
        javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", "*", "Application.java"]
        fetched = (self.folder / "built").exists()
        self.build([SOURCES / "pom.xml", SOURCES / "Application.java"], *([] if fetched else [fetch]), javac)

    def build_go(self) -> None:
        module, source = GO_MODULES[self.family]
        if not (self.folder / "go.mod").exists():
            (self.folder / "go.mod").write_text(
                f"module application\n\ngo 1.27.0\n\nrequire {module} v{self.version}\n"
            )
        self.build([SOURCES / "go/journal.go", SOURCES / "go" / source], ["go", "build", "-mod=mod", "."])

    def python(self) -> str:
        """Installs an older Python from conda-forge if this version of the library needs one."""
        version = OLD_PYTHONS.get(self.name)
        if version is None:
            return sys.executable
        prefix = TOOLS / f"python-{version}"
        if not (prefix / "bin/pip").exists():
            create = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix), "--channel", "conda-forge"]
            subprocess.run([*create, f"python={version}", "pip"], check=True)
        return str(prefix / "bin/python")

    def python_path(self) -> Path:
        self.folder.mkdir(parents=True, exist_ok=True)
        package = f"{PYTHON_PACKAGES[self.family][0]}=={self.version}"
        self.build([], [self.python(), "-m", "pip", "install", "--quiet", "--target", ".", package])
        return self.folder


LIBRARIES = {
    library.name: library
    for library in [
        Library("java", "4.3.1"),
        Library("java-old", "3.9.2"),
        Library("librdkafka", "2.16.2"),
        Library("librdkafka-old", "2.6.1"),
        Library("franz-go", "1.22.6"),
        Library("franz-go-old", "1.18.0"),
        Library("sarama", "1.63.0"),
        Library("sarama-old", "1.45.0"),
        Library("kafka-python", "3.0.13"),
        # The series 2.2 is the first with idempotence and transactions.
        Library("kafka-python-old", "2.2.15"),
    ]
}
