"""A Kubernetes control plane on loopback, and a stand-in for the kubelet that runs a pod as a local process."""

import base64
import json
import os
import re
import secrets
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
STRAIT = Path(os.environ.get("STRAIT_BIN", TARGET / "ci/strait")).resolve()
PORT = int(os.environ.get("STRAIT_CHART_PORT", "23000"))
API, ETCD, ETCD_PEER, EAST, WEST, POD, PROMETHEUS = (f"127.0.0.1:{PORT + index}" for index in range(7))
OPERATOR = "github.com/prometheus-operator/prometheus-operator@v0.85.0"
DEADLINE_SECONDS = 300


class CommandError(Exception):
    """A command exited with an error."""


def run(*command: str | Path, stdin: str = "") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
    if done.returncode != 0:
        raise CommandError(f"{' '.join(map(str, command))}:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def until[Result](state: str, read: Callable[[], Result]) -> Result:
    """Polls until `read` succeeds with a result that is not empty."""
    deadline, failure = time.monotonic() + DEADLINE_SECONDS, None
    while time.monotonic() < deadline:
        try:
            if result := read():
                return result
        except (CommandError, OSError) as error:
            failure = error
        time.sleep(0.5)
    raise TimeoutError(f"timed out waiting until {state}") from failure


@contextmanager
def running(name: str, *command: str | Path, env: dict[str, str] | None = None) -> Iterator[None]:
    with open(f"{name}.log", "ab") as log, subprocess.Popen(command, stdout=log, stderr=log, env=env) as process:
        try:
            yield
        finally:
            process.kill()


def make_certificates() -> None:
    """Writes ca.pem, and a certificate and a key for each party."""
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    run(*new, "-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.pem")
    signed = [*new, "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE"]
    # As in a real cluster, Strait's certificate does not have the pod's IP address.
    for name, host in {"api": "IP:127.0.0.1", "strait": "DNS:strait,DNS:localhost", "prometheus": "DNS:client"}.items():
        files = ["-keyout", f"{name}.key", "-out", f"{name}.pem"]
        run(*signed, *files, "-subj", f"/CN={name}", "-addext", f"subjectAltName={host}")


def start_control_plane(stack: ExitStack) -> None:
    # Nothing may reach the user's own cluster.
    for name in [name for name in os.environ if name.startswith(("HELM_", "KUBE", "ETCD_"))]:
        del os.environ[name]
    os.environ.update(KUBECONFIG=os.path.abspath("kubeconfig"), KUBECACHEDIR=os.path.abspath("cache"))
    token = secrets.token_hex()
    Path("users.csv").write_text(f"{token},admin,admin,system:masters\n")
    run("kubectl", "config", "set-cluster", "test", f"--server=https://{API}", "--certificate-authority=ca.pem")
    run("kubectl", "config", "set-credentials", "admin", f"--token={token}")
    run("kubectl", "config", "set-context", "test", "--cluster=test", "--user=admin", "--namespace=default")
    run("kubectl", "config", "use-context", "test")

    def start(program: str, arguments: str) -> None:
        stack.enter_context(running(program, program, *arguments.split()))

    start(
        "etcd",
        f"""--listen-client-urls=http://{ETCD} --advertise-client-urls=http://{ETCD}
        --listen-peer-urls=http://{ETCD_PEER}""",
    )
    start(
        "kube-apiserver",
        f"""--etcd-servers=http://{ETCD} --bind-address=127.0.0.1 --secure-port={PORT}
        --advertise-address=127.0.0.1 --endpoint-reconciler-type=none --service-cluster-ip-range=10.0.0.0/24
        --tls-cert-file=api.pem --tls-private-key-file=api.key --token-auth-file=users.csv --authorization-mode=RBAC
        --service-account-issuer=https://{API} --service-account-key-file=api.pem
        --service-account-signing-key-file=api.key --watch-cache=false""",
    )
    until("the API server is ready", lambda: run("kubectl", "get", "--raw=/readyz"))
    start(
        "kube-controller-manager",
        """--kubeconfig=kubeconfig --secure-port=0 --leader-elect=false
        --controllers=statefulset,deployment,replicaset,serviceaccount""",
    )
    until("the controllers run", lambda: get("serviceaccount", "default"))
    run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    operator = json.loads(run("go", "mod", "download", "-json", OPERATOR))["Dir"]
    for kind in ["podmonitors", "prometheusrules"]:
        run("kubectl", "create", "-f", f"{operator}/example/prometheus-operator-crd/monitoring.coreos.com_{kind}.yaml")
    until("the operator's resources are served", lambda: get("podmonitors,prometheusrules"))


def get(*resource: str) -> Any:
    return json.loads(run("kubectl", "get", *resource, "--output=json"))


def secret(name: str) -> dict[str, str]:
    return {key: base64.b64decode(value).decode() for key, value in get("secret", name)["data"].items()}


def variable_value(pod: Any, variable: Any) -> str:
    match variable:
        case {"value": str(value)}:
            return value
        case {"valueFrom": {"secretKeyRef": {"name": name, "key": key}}}:
            return secret(name)[key]
        case {"valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}:
            return str(pod["metadata"]["name"])
    raise NotImplementedError(variable)


def running_pod(pod: Any, address: str = POD) -> AbstractContextManager[None]:
    """Runs the pod's command with its variables and volumes. Only the mount points and the addresses are changed."""
    name, [container] = pod["metadata"]["name"], pod["spec"]["containers"]
    mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}

    def local(text: str) -> str:
        text = re.sub("|".join(map(re.escape, mounts.values())), lambda path: os.path.abspath(name + path[0]), text)
        text = text.replace(f"0.0.0.0:{container['ports'][0]['containerPort']}", address)
        return text.replace("0.0.0.0:", "127.0.0.1:")

    for volume in pod["spec"]["volumes"]:
        folder = Path(local(mounts[volume["name"]]))
        folder.mkdir(parents=True)
        if "emptyDir" not in volume:
            for key, content in secret(volume["secret"]["secretName"]).items():
                (folder / key).write_text(local(content))
                (folder / key).chmod(volume["secret"]["defaultMode"])
    variables = {variable["name"]: local(variable_value(pod, variable)) for variable in container["env"]}

    def expand(reference: re.Match[str]) -> str:
        return variables.get(reference[1], reference[0]) if reference[1] else "$"

    arguments = [re.sub(r"\$\$|\$\((\w+)\)", expand, local(argument)) for argument in container["args"]]
    return running(name, STRAIT, *arguments, env=variables)
