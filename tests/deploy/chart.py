#!/usr/bin/env -S python3 -B
"""Installs the Helm chart on a real Kubernetes API server, and runs the resulting pods as local processes.

STRAIT_BIN          the program; target/ci/strait by default
STRAIT_CHART_PORT   the first of 12 free ports; 23000 by default

Needs micromamba, Go, OpenSSL, curl and the repository's history.
"""

import json
import os
import re
import shutil
import socket
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import cluster
from cluster import EAST, POD, PORT, PROMETHEUS, ROOT, STRAIT, WEST, get, run, running, running_pod, until

CHART = ROOT / "deploy/helm/strait"
RELEASES = sorted(path.name for path in (ROOT / "tests/released").iterdir() if re.fullmatch("[0-9a-f]+", path.name))
HOOK_PORT = PORT + 7
GATEWAY_HTTP = f"127.0.0.1:{PORT + 8}"
GATEWAY_PORT = PORT + 9
FLOW = f"""
clusters.east.bootstrap = ["{EAST}"]
clusters.west.bootstrap = ["{WEST}"]
flows = [{{ source = "east", target = "west" }}]
"""


def example(heading: str, language: str = "yaml") -> str:
    """Returns the first block of this language below a heading of the manual."""
    section = (ROOT / "docs/deploy.md").read_text().split(f"\n### {heading}\n")[1]
    return section.split(f"```{language}\n")[1].split("```")[0]


def install(name: str, base: str = "", chart: Path = CHART, **values: Any) -> Any:
    """Installs a release with `values` on top of the YAML in `base`, and returns its first pod."""
    Path("base.yaml").write_text(base)
    Path("values.json").write_text(json.dumps({"config": FLOW, "fullnameOverride": name, **values}))
    arguments = [name, str(chart), "--values=base.yaml", "--values=values.json"]
    manifests = run("helm", "template", *arguments)
    run("kubectl", "create", "--dry-run=server", "--validate=strict", "--filename=-", stdin=manifests)
    run("helm", "install", *arguments)
    return until(f"the release {name} has a pod", lambda: get("pod", f"{name}-0"))


def create_secret(name: str, *entries: str) -> None:
    run("kubectl", "create", "secret", "generic", name, *entries)


def assert_refused(reason: str, action: Callable[[], object]) -> None:
    try:
        action()
    except cluster.CommandError as error:
        assert reason in str(error), error
    else:
        raise AssertionError(f"expected a refusal that mentions {reason}")


def fetch(*arguments: str) -> str:
    return run("curl", "--silent", "--show-error", "--fail", "--noproxy", "*", *arguments)


def accepts_connections(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as connection:
        return connection.connect_ex((host, int(port))) == 0


def passes(probe: Any, address: str = POD) -> bool:
    if request := probe.get("httpGet"):
        # The kubelet does not verify the certificate either.
        fetch("--insecure", f"{request['scheme']}://{address}{request['path']}")
        return True
    return accepts_connections(address)


@contextmanager
def ready(pod: Any, copy: str = "east.orders") -> Iterator[None]:
    """Runs the pod between two new clusters, until it passes its probes and has copied a record."""
    with ExitStack() as stack:
        for alias, address in {"east": EAST, "west": WEST}.items():
            name = f"{pod['metadata']['name']}-{alias}"
            stack.enter_context(running(name, STRAIT, "broker", "--data", name, "--listen", address))
        until("the source listens", lambda: accepts_connections(EAST))
        run(STRAIT, "tools", "topic", "create", "orders", "--bootstrap", EAST)
        run(STRAIT, "tools", "produce", "orders", "--bootstrap", EAST, stdin="first\n")
        stack.enter_context(running_pod(pod))
        for probe in ["livenessProbe", "readinessProbe"]:
            until(f"the {probe} passes", partial(passes, pod["spec"]["containers"][0][probe]))
        consume = partial(run, STRAIT, "tools", "consume", copy, "--bootstrap", WEST, "--from=beginning", "--to-end")
        assert until("the record is copied", consume) == "first"
        yield


def secret_file(reference: Any) -> str:
    path = Path(f"{reference['name']}-{reference['key']}")
    path.write_text(cluster.secret(reference["name"])[reference["key"]])
    return str(path)


def in_pod(pod: Any, *arguments: str) -> str:
    """Runs a command of Strait as `kubectl exec` would, with the pod's variable for the administrator's token."""
    variable = "STRAIT_HTTP__ADMIN_TOKEN_FILE"
    path = os.path.abspath(pod["metadata"]["name"] + variables(pod)[variable])
    return run("env", f"{variable}={path}", STRAIT, *arguments, "--address", POD)


def assert_scraped(name: str) -> None:
    """Translates the PodMonitor into a job, in place of the operator, and lets Prometheus scrape the pod."""
    [endpoint] = get("podmonitor", name)["spec"]["podMetricsEndpoints"]
    job = {"job_name": "strait", "scheme": endpoint["scheme"], "static_configs": [{"targets": [POD]}]}
    if authorization := endpoint.get("authorization"):
        job["authorization"] = {"credentials_file": secret_file(authorization["credentials"])}
    if tls := endpoint.get("tlsConfig"):
        job["tls_config"] = {"server_name": tls["serverName"], "ca_file": secret_file(tls["ca"]["secret"])}
        if "cert" in tls:
            job["tls_config"].update(
                cert_file=secret_file(tls["cert"]["secret"]), key_file=secret_file(tls["keySecret"])
            )
    Path("prometheus.yml").write_text(json.dumps({"global": {"scrape_interval": "3s"}, "scrape_configs": [job]}))
    with running(
        "prometheus",
        "prometheus",
        "--config.file=prometheus.yml",
        f"--web.listen-address={PROMETHEUS}",
        f"--storage.tsdb.path={name}-metrics",
    ):
        query = f"http://{PROMETHEUS}/api/v1/query?query=strait_build_info"
        until("Prometheus has Strait's metrics", lambda: json.loads(fetch(query))["data"]["result"])


@contextmanager
def hook_server() -> Iterator[set[tuple[str, str]]]:
    """Collects the path and the event of each call."""
    calls = set()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            calls.add((self.path, json.loads(self.rfile.read(int(self.headers["Content-Length"])))["event"]))
            self.send_response_only(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", HOOK_PORT), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield calls
        finally:
            server.shutdown()


def two_replicas_are_installed_with_monitoring() -> None:
    enabled = {"enabled": True}
    # Without quotes, YAML would read this name as a Boolean.
    pod = install("on", replicas=2, podMonitor=enabled, prometheusRule=enabled, dashboards=enabled)
    until("the second pod exists", lambda: get("pod", "on-1"))
    Path("rules.json").write_text(json.dumps(get("prometheusrule", "on")["spec"]))
    run("promtool", "check", "rules", "rules.json")
    token = cluster.secret("on-admin-token")["token"]
    with ready(pod):
        assert_scraped("on")
        assert_refused("401", lambda: fetch(f"http://{POD}/v1/flows"))
        assert "east--west" in fetch("--oauth2-bearer", token, f"http://{POD}/v1/flows")
        assert "east--west" in in_pod(pod, "status", "flows")
    run("helm", "upgrade", "on", CHART, "--reuse-values")
    assert cluster.secret("on-admin-token")["token"] == token


def pods_get_their_service_account() -> None:
    for name, key in {"eks": "eks.amazonaws.com/role-arn", "aks": "azure.workload.identity/client-id"}.items():
        pod = install(name, serviceAccount={"create": True, "annotations": {key: "123"}}, podLabels={"team": "data"})
        assert get("serviceaccount", pod["spec"]["serviceAccountName"])["metadata"]["annotations"][key] == "123"
        assert pod["metadata"]["labels"].get("azure.workload.identity/use") == ("true" if name == "aks" else None)
        assert pod["metadata"]["labels"]["team"] == "data"
    assert install("named", example("Cloud identities"))["spec"]["serviceAccountName"] == "strait"
    assert install("existing", serviceAccount={"name": "eks"})["spec"]["serviceAccountName"] == "eks"


def pods_get_further_volumes() -> None:
    [container] = install("volumes", example("Other files"))["spec"]["containers"]
    assert "/var/run/oauth" in [mount["mountPath"] for mount in container["volumeMounts"]]


def prometheus_scrapes_with_https_and_a_token() -> None:
    name = "token"
    with ready(install(name, example("HTTPS and tokens"), config=FLOW + example("HTTPS and tokens", "toml"))):
        assert_refused("401", lambda: fetch("--insecure", f"https://{POD}/metrics"))
        assert_scraped(name)
        address = f"https://{POD.replace('127.0.0.1', 'localhost')}"
        assert "east--west" in run(
            STRAIT, "status", "flows", "--address", address, "--ca-file=ca.pem", "--token-file=token"
        )


def client_certificates_can_be_required() -> None:
    create_secret("client", "--from-file=prometheus.pem", "--from-file=prometheus.key")
    config = FLOW + example("HTTPS and tokens", "toml")
    config += 'client_auth = "required"\nclient_ca_file = "/etc/strait/secrets/strait-tls/ca.crt"\n'
    tls = {
        "cert": {"secret": {"name": "client", "key": "prometheus.pem"}},
        "keySecret": {"name": "client", "key": "prometheus.key"},
    }
    with ready(
        install("mutual", example("HTTPS and tokens"), config=config, tcpProbes=True, podMonitor={"tlsConfig": tls})
    ):
        assert_scraped("mutual")


def arguments_and_hooks_arrive_unchanged() -> None:
    server, path, text = f"http://127.0.0.1:{HOOK_PORT}", "/a,b?$$&$(STRAIT_INSTANCE_ID)", '{{ .Chart }}: "$$" #'
    create_secret("chat", f"--from-literal=url={server}/confidential")
    hooks = {"urls": [server + path], "scripts": {"record": f"#!/bin/sh\necho \"$1\" '{text}' >> events\n"}}
    pod = install("hooks", example("Arguments and hooks"), hooks=hooks)
    with ready(pod), hook_server() as calls:
        flow = ["east--west", "--yes"]
        assert_refused("--file-wins", lambda: in_pod(pod, "flow", "delete", *flow))
        in_pod(pod, "move", *flow, "--to=west", "--force", "--no-deny-writes", "--quiet-for=1s")
    events = ["writes_closed", "writes_opened", "groups_moved"]
    assert calls == {(called, event) for called in [path, "/confidential"] for event in events}, calls
    assert set(Path("events").read_text().splitlines()) == {f"{event} {text}" for event in events}


def other_formats_of_the_configuration_run() -> None:
    configurations = {
        "yaml": f"""clusters: {{ east: {{ bootstrap: ["{EAST}"] }}, west: {{ bootstrap: ["{WEST}"] }} }}\n"""
        "flows: [{ source: east, target: west }]\n",
        "mm2": f"clusters=east,west\neast.bootstrap.servers={EAST}\nwest.bootstrap.servers={WEST}\n"
        "east->west.enabled=true\nreplication.factor=1\n",
    }
    for name, config in configurations.items():
        pod = install(name, config=config, configFormat=name)
        with ready(pod):
            assert "east--west" in in_pod(pod, "status", "flows")


def selected_pods(labels: dict[str, str]) -> list[Any]:
    selector = ",".join(f"{key}={value}" for key, value in labels.items())
    return list(get("pods", f"--selector={selector}")["items"])


def gateway_pod(name: str) -> Any:
    """Returns one of a release's gateways, once both exist."""
    labels = get("deployment", f"{name}-gateway")["spec"]["selector"]["matchLabels"]
    return until(f"the release {name} has two gateways", lambda: selected_pods(labels)[1:])[0]


def variables(pod: Any) -> dict[str, str]:
    return {variable["name"]: variable.get("value", "") for variable in pod["spec"]["containers"][0]["env"]}


def gateways_and_daemons_are_selected_apart() -> None:
    enabled = {"enabled": True}
    install("apart", replicas=2, gateway=enabled, podMonitor=enabled, prometheusRule=enabled)
    gateway_pod("apart")
    until("the second daemon exists", lambda: get("pod", "apart-1"))
    for name, container in {"apart": "strait", "apart-gateway": "gateway"}.items():
        for labels in [
            get("service", name)["spec"]["selector"],
            get("podmonitor", name)["spec"]["selector"]["matchLabels"],
            get("poddisruptionbudget", name)["spec"]["selector"]["matchLabels"],
            get("networkpolicy", name)["spec"]["podSelector"]["matchLabels"],
        ]:
            assert [pod["spec"]["containers"][0]["name"] for pod in selected_pods(labels)] == [container] * 2, labels
    [endpoint] = get("podmonitor", "apart-gateway")["spec"]["podMetricsEndpoints"]
    assert endpoint["relabelings"][0]["replacement"] == "strait-gateway"
    Path("rules.json").write_text(json.dumps(get("prometheusrule", "apart-gateway")["spec"]))
    run("promtool", "check", "rules", "rules.json")


def gateways_get_a_range_of_ports_or_one() -> None:
    for name, host, ports in [
        ("range", "kafka.example", [9092, 9094, 9095, 9096, 9194, 9195, 9196]),
        ("names", "b{id}.kafka.example", [9092]),
    ]:
        install(name, example("Gateway"), gateway={"advertisedHost": host})
        pod = gateway_pod(name)
        assert variables(pod)["STRAIT_GATEWAY__ADVERTISED_HOST"] == host
        delay_ms = int(variables(pod)["STRAIT_GATEWAY__SHUTDOWN_DELAY_MS"])
        assert pod["spec"]["terminationGracePeriodSeconds"] > delay_ms / 1000 + 5
        opened = {port["name"]: port["containerPort"] for port in pod["spec"]["containers"][0]["ports"]}
        served = get("service", f"{name}-gateway")["spec"]["ports"]
        assert [(port["port"], opened[port["targetPort"]]) for port in served] == [(port, port) for port in ports]
        http, kafka = get("networkpolicy", f"{name}-gateway")["spec"]["ingress"]
        assert (http["from"], kafka["from"]) == ([{"podSelector": {}}], [{"ipBlock": {"cidr": "10.0.0.0/8"}}])
        assert [port["port"] for port in kafka["ports"]] == ports


def a_gateway_serves_clients() -> None:
    config = FLOW.replace('"west" }', '"west", rename = "identity", offsets = "same" }')
    gateway = {"enabled": True, "advertisedHost": "127.0.0.1", "port": GATEWAY_PORT, "brokerIds": "1"}
    daemon = install("serving", config=config, gateway=gateway)
    pod = gateway_pod("serving")
    with ready(daemon, copy="orders"), running_pod(pod, GATEWAY_HTTP):
        for probe in ["livenessProbe", "readinessProbe"]:
            until(f"the gateway's {probe} passes", partial(passes, pod["spec"]["containers"][0][probe], GATEWAY_HTTP))
        bootstrap = f"--bootstrap=127.0.0.1:{GATEWAY_PORT}"
        assert run(STRAIT, "tools", "consume", "orders", bootstrap, "--from=beginning", "--to-end") == "first"


def wrong_values_are_refused() -> None:
    for reason, values in {
        "serviceAccount.create": "serviceAccount: { annotations: { a: b } }",
        "/extraArgs": "extraArgs: --file-wins",
        "/hooks/scripts/dns": "hooks: { scripts: { dns: switch-dns.sh } }",
        "a/b": "hooks: { scripts: { a/b: '#!/bin/sh' } }",
        "/hooks/urls": "hooks: { urls: [localhost] }",
        "/podMonitor/tokenSecret": "podMonitor: { tokenSecret: { name: scrape } }",
        "/podMonitor/scheme": "podMonitor: { scheme: tls }",
        "tlsConfig.caFile": "podMonitor: { enabled: true, tlsConfig: { caFile: ca.pem } }",
        "/gateway/replicas": "gateway: { enabled: true, replicas: 1 }",
        "/gateway/advertisedHost": "gateway: { enabled: true, advertisedHost: 'b{broker}.example' }",
        "/gateway/brokerIds": "gateway: { enabled: true, brokerIds: 1..3 }",
        "range 3-1": "gateway: { enabled: true, brokerIds: 3-1 }",
        "port 8080": "gateway: { enabled: true, port: 8070 }",
        "port 69093": "gateway: { enabled: true, brokerIds: 60000 }",
        "toml or yaml": "{ configFormat: mm2, gateway: { enabled: true } }",
    }.items():
        assert_refused(reason, partial(install, "wrong", values))


def without_admin_token(spec: Any) -> Any:
    """Removes the variable and the volume of the administrator's token from a pod's spec."""
    [container] = spec["containers"]
    for entries in [container["env"], container["volumeMounts"], spec["volumes"]]:
        [token] = [entry for entry in entries if entry["name"] in ("STRAIT_HTTP__ADMIN_TOKEN_FILE", "admin-token")]
        entries.remove(token)
    return spec


def released_charts_upgrade_to_the_same_pods_with_a_token() -> None:
    releases = [commit for commit in RELEASES if run("git", "-C", ROOT, "ls-tree", commit, "deploy/helm")]
    assert releases
    for commit in releases:
        name = f"release-{commit}"
        run(
            "git",
            "-C",
            ROOT,
            "archive",
            f"--prefix={name}/",
            "-o",
            Path("old.tar").resolve(),
            commit,
            "deploy",
            "grafana",
        )
        run("tar", "--extract", "--file=old.tar")
        install(
            name,
            chart=Path(name, "deploy/helm/strait"),
            image={"tag": "same"},
            secretFiles=["west"],
            podMonitor={"enabled": True},
        )
        before = get("statefulset", name)["spec"]["template"]["spec"]
        for option in ["--reuse-values", "--values=values.json"]:
            run("helm", "upgrade", name, CHART, option)
            after = without_admin_token(get("statefulset", name)["spec"]["template"]["spec"])
            assert after == before, (commit, before, after)
        run("helm", "uninstall", name)


def create_http_secrets() -> None:
    token = run("openssl", "rand", "-hex", "32")
    Path("token").write_text(token)
    create_secret("strait-scrape", "--from-file=token")
    create_secret("strait-tokens", f"--from-literal=tokens=prometheus viewer {token}")
    create_secret("strait-tls", "--from-file=tls.crt=strait.pem,tls.key=strait.key,ca.crt=ca.pem")


def main() -> None:
    programs = [run(ROOT / "tests/deploy/programs"), run(ROOT / "tests/peers/prometheus")]
    os.environ["PATH"] = os.pathsep.join([*programs, os.environ["PATH"]])
    work = tempfile.mkdtemp(prefix="strait-chart-")
    print(f"If a test fails, the logs stay in {work}.", flush=True)
    os.chdir(work)
    with ExitStack() as stack:
        cluster.make_certificates()
        cluster.start_control_plane(stack)
        create_http_secrets()
        for test in [
            two_replicas_are_installed_with_monitoring,
            pods_get_their_service_account,
            pods_get_further_volumes,
            prometheus_scrapes_with_https_and_a_token,
            client_certificates_can_be_required,
            arguments_and_hooks_arrive_unchanged,
            other_formats_of_the_configuration_run,
            gateways_and_daemons_are_selected_apart,
            gateways_get_a_range_of_ports_or_one,
            wrong_values_are_refused,
            released_charts_upgrade_to_the_same_pods_with_a_token,
            a_gateway_serves_clients,
        ]:
            test()
            print(f"ok: {test.__name__.replace('_', ' ')}", flush=True)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()
