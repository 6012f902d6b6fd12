"""What clients see of the brokers, and how they reach them: check 10, TLS names and client certificates."""

import struct
import time
from collections.abc import Iterator

from audit import Audit
from clusters import TOPIC, Cluster, acls
from stage import PORTS, Stage
from suite import BY_NAMES, DAMAGE, DISTURBANCE, Result, Suite
from waiting import Failure, require, until
from wire import (
    NOT_LEADER,
    TOPIC_AUTHORIZATION_FAILED,
    Connection,
    Message,
    batch,
    fetch_request,
    fetched,
    produce_error,
    produce_request,
)
from workload import Application, Workload

# Clients cannot work without these. The gateway need not offer the others.
REQUIRED = {"Metadata", "FindCoordinator", "Produce", "Fetch"}


def real_ports(stage: Stage, response: bytes) -> list[int]:
    """The brokers' ports in a response: as a field of four bytes, as one of two bytes after a host, or as text."""
    return [
        port
        for cluster in stage.clusters
        for port in cluster.all_ports()
        if any(
            form in response for form in (struct.pack(">i", port), struct.pack(">4sH", b".0.1", port), b":%d" % port)
        )
    ]


def questions(stage: Stage, ports: dict[int, int]) -> Iterator[tuple[str, Connection, Message]]:
    """The requests whose responses can have addresses, each with a connection to the broker that answers it so."""
    topic, name = f"{stage.prefix}addresses", f"{stage.prefix}anybody"
    for broker, port in ports.items():
        application, operator = stage.connect(port), stage.connect(port, "operator")
        described = application.metadata(topic)["Topics"][0]
        yield "Metadata", application, {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False}
        for kind in (0, 1):
            yield "FindCoordinator", application, {"Key": name, "KeyType": kind, "CoordinatorKeys": [name, f"{name}2"]}
        yield "DescribeCluster", operator, {"IncludeFencedBrokers": True}
        resources = [{"ResourceType": 4, "ResourceName": str(broker)}]
        yield "DescribeConfigs", operator, {"Resources": resources, "IncludeSynonyms": True}
        quorum = {"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}
        yield "DescribeQuorum", operator, {"Topics": [quorum]}
        leaders = {partition["PartitionIndex"]: partition["LeaderId"] for partition in described["Partitions"]}
        if broker != leaders[0]:
            yield "Produce", application, produce_request(topic, batch("misdirected"), 0, described["TopicId"])
            # A follower serves fetches, so only the added broker, which has no replica, names the leader.
            yield "Fetch", application, fetch_request(topic, 1024, described["TopicId"])


def ask_everything(stage: Stage, ports: dict[int, int]) -> list[tuple[str, int, list[int]]]:
    """Each request in each offered version, with the real ports in its response."""
    answers = []
    for api, connection, request in questions(stage, ports):
        for version in connection.offered_versions(api):
            try:
                response = connection.call(api, version, request)
            except OSError as error:
                raise Failure(f"{api} v{version} to the port {connection.port} got no response: {error}") from error
            if api == "Produce":
                require(produce_error(response) == NOT_LEADER, f"Produce v{version} to a follower got {response}")
            if api == "Fetch":
                require(fetched(response)["ErrorCode"] in (0, NOT_LEADER), f"Fetch v{version} got {response}")
            answers.append((api, version, real_ports(stage, connection.last_response)))
    return answers


def advertised_ports(stage: Stage, brokers: list[int]) -> dict[int, int]:
    def listed() -> dict[int, int] | None:
        found = stage.connect().metadata(f"{stage.prefix}addresses")["Brokers"]
        ports = {broker["NodeId"]: broker["Port"] for broker in found}
        return ports if len(ports) == len(brokers) else None

    ports = until(f"the gateway to list {len(brokers)} brokers", listed, 30)
    require(all(stage.port < port < stage.port + PORTS for port in ports.values()), f"Metadata names {ports}")
    return ports


def no_real_addresses(suite: Suite) -> Result:
    """No response of any version has a broker's real address, also after a broker is added."""
    stage = suite.set_up()
    active = stage.active()
    lookups = [{"Key": f"{stage.prefix}anybody", "KeyType": kind} for kind in (0, 1)]
    until("the coordinators", lambda: not any(active.call("FindCoordinator", 3, each)["ErrorCode"] for each in lookups))
    answers = ask_everything(stage, advertised_ports(stage, active.brokers))
    active.start_broker(active.spare)
    brokers = [*active.brokers, active.spare]
    answers += ask_everything(stage, advertised_ports(stage, brokers))
    control = ask_everything(stage, {broker: active.port("SASL", broker) for broker in brokers})
    active.remove_spare()
    asked, revealing = {api for api, _, _ in answers}, {api for api, _, ports in control if ports}
    require(len(revealing) == 7, f"without the gateway, the search finds addresses only in {sorted(revealing)}")
    require(asked >= REQUIRED, f"the gateway offers only {sorted(asked)}")
    problems = sorted({f"{api} v{version} has the ports {ports}" for api, version, ports in answers if ports})
    versions = len({(api, version) for api, version, _ in answers})
    left_out = ", ".join(sorted(revealing - asked)) or "none"
    return Result(f"{len(answers)} responses in {versions} versions; not offered: {left_out}", problems)


def tls_names(suite: Suite) -> Result:
    """Java crosses a switch through an instance that serves all brokers at one port, by their TLS names."""
    stage = suite.set_up()
    names = ["bootstrap", *(f"b{broker}" for cluster in stage.clusters for broker in cluster.brokers)]
    hosts = stage.folder / "hosts"
    hosts.write_text("127.0.0.1 localhost\n" + "".join(f"127.0.0.1 {name}.kafka.test\n" for name in names))
    gateway = stage.gateway_table(stage.extra_port, advertised_host="b{id}.kafka.test") + stage.tls_table()
    with stage.extra_instance("gateway-names", stage.cluster_tables("SASL") + gateway) as instance:
        java = Application(stage, BY_NAMES, f"bootstrap.kafka.test:{instance.port}", f"-Djdk.net.hosts.file={hosts}")
        workload = Workload([java])
        try:
            workload.await_stable()
            since = time.time()
            stage.switch()
            audit = Audit(workload, stage.active(), since)
            listed = stage.connect(instance.port).metadata(f"{stage.prefix}addresses")["Brokers"]
            java.stop()
        finally:
            workload.kill()
    problems = audit.problems(*DAMAGE, *DISTURBANCE, "aborted", "rebalance")
    addresses = sorted((broker["Host"], broker["Port"]) for broker in listed)
    if addresses != [(f"b{broker}.kafka.test", instance.port) for broker in audit.active.brokers]:
        problems.append(f"Metadata names {addresses}")
    return Result(f"1 switch, {audit.figures()}", problems)


def is_served(stage: Stage, port: int, certificate: str | None) -> bool:
    try:
        Connection(port, stage.tls(certificate)).metadata(f"{stage.prefix}certificates")
    except TimeoutError as error:
        raise Failure(f"the client with the certificate {certificate} was neither served nor refused") from error
    except OSError:
        return False
    return True


def certificate_problems(stage: Stage, port: int, active: Cluster) -> list[str]:
    topic, value = f"{stage.prefix}certificates", f"at-{active.name}"
    leader = Connection(port, stage.tls("app-writer")).leader_port(topic)
    writer, reader = (Connection(leader, stage.tls(name)) for name in ("app-writer", "app-reader"))
    fetch = fetch_request(topic, 1 << 20)
    outcomes = {
        "the writer may write": writer.produce(topic, batch(value)) == 0,
        "the writer may not read": fetched(writer.call("Fetch", 12, fetch))["ErrorCode"] == TOPIC_AUTHORIZATION_FAILED,
        "the reader may read": value.encode() in (fetched(reader.call("Fetch", 12, fetch))["Records"] or b""),
        "the reader may not write": reader.produce(topic, batch("refused")) == TOPIC_AUTHORIZATION_FAILED,
        "a subject outside the pattern is refused": not is_served(stage, port, "outsider"),
        "an allowed subject of another authority is refused": not is_served(stage, port, "untrusted"),
        "a client without a certificate is refused": not is_served(stage, port, None),
        "the brokers refuse the client's own certificate": not is_served(stage, active.port("MTLS"), "app-writer"),
    }
    return [f"at {active.name}, it is not true that {claim}" for claim, holds in outcomes.items() if not holds]


def client_certificates(suite: Suite) -> Result:
    """Before and after a switch, allowed subjects get their own ACLs, and other clients are refused."""
    stage = suite.set_up()
    topic = f"{stage.prefix}certificates"
    stage.active().allow(
        acls("CN=app-writer", TOPIC, topic, "Write"),
        acls("CN=app-reader", TOPIC, topic, "Read"),
        acls("CN=outsider", TOPIC, topic, "Read Write"),
    )
    files = {
        "client_ca_file": "clients-ca.pem",
        "issuer_certificate_file": "issuer.pem",
        "issuer_key_file": "issuer.key",
    }
    tls = stage.tls_table(client_subjects=["CN=app-.*"], **{key: stage.file(name) for key, name in files.items()})
    gateway = stage.gateway_table(stage.extra_port, broker_ids="1-3,11-13") + tls
    with stage.extra_instance("gateway-certificates", stage.cluster_tables("MTLS") + gateway) as instance:
        problems = certificate_problems(stage, instance.port, stage.active())
        stage.switch()
        problems += certificate_problems(stage, instance.port, stage.active())
        refused = instance.metric("strait_gateway_connections_closed_total")
    return Result(f"2 subjects served and 3 clients refused at each cluster, {refused:.0f} closures counted", problems)
