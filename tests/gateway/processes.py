"""Processes that can outlive a run, and the certificates that they use."""

import os
import signal
import subprocess
from pathlib import Path

from waiting import until

# Variables with this prefix would override the keys of Strait's configuration.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("STRAIT_")}


class Process:
    """A server whose command names `file`. Its id is stored beside that file, so that a later run can end it."""

    def __init__(self, file: Path, command: list[str], log: Path) -> None:
        self.file, self.command, self.log = file, command, log
        self.child: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.child = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT, start_new_session=True
            )
        Path(f"{self.file}.pid").write_text(str(self.child.pid))

    def send_signal(self, number: signal.Signals) -> None:
        assert self.child
        self.child.send_signal(number)

    def stop(self, number: signal.Signals = signal.Signals.SIGKILL) -> None:
        if self.child:
            self.child.send_signal(number)
            until(f"the end of {self.file.stem}", self.has_ended, interval=0.01)
            self.child = None
            Path(f"{self.file}.pid").unlink()

    def has_ended(self) -> bool:
        return self.child is not None and self.child.poll() is not None


def end_leftover(pid_file: Path) -> None:
    pid = int(pid_file.read_text())

    def is_running() -> bool:
        command = subprocess.run(["ps", "-ww", "-o", "args=", "-p", str(pid)], capture_output=True, text=True).stdout
        # The number may be another process's by now.
        return str(pid_file.with_suffix("")) in command

    if is_running():
        os.kill(pid, signal.SIGKILL)
        until(f"the end of {pid_file.stem}", lambda: not is_running())
    pid_file.unlink()


def make_certificates(folder: Path) -> None:
    """The brokers trust `ca` and `issuer`, but not `clients-ca`, so only a gateway can present those subjects."""

    def make(name: str, authority: str | None = None, subject: str | None = None, names: str | None = None) -> None:
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        command += ["-days", "365", "-subj", f"/CN={subject or name}", "-keyout", f"{name}.key", "-out", f"{name}.pem"]
        if authority:
            command += ["-CA", f"{authority}.pem", "-CAkey", f"{authority}.key", "-addext", "basicConstraints=CA:FALSE"]
        if names:
            command += ["-addext", f"subjectAltName={names}"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)

    def join(name: str, *parts: str) -> None:
        (folder / name).write_text("".join((folder / part).read_text() for part in parts))

    for authority in ("ca", "issuer", "clients-ca", "other-ca"):
        make(authority)
    make("broker", "ca", names="IP:127.0.0.1,DNS:localhost")
    make("gateway", "ca", names="IP:127.0.0.1,DNS:localhost,DNS:*.kafka.test")
    make("strait", "ca")
    for client in ("app-writer", "app-reader", "outsider"):
        make(client, "clients-ca")
    make("untrusted", "other-ca", subject="app-writer")
    join("broker-keys.pem", "broker.key", "broker.pem")
    join("broker-trust.pem", "ca.pem", "issuer.pem")
