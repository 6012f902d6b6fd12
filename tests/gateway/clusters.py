"""The two clusters of Apache Kafka, and direct access to them as a super user."""

import hashlib
import secrets
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

from confluent_kafka import Consumer, KafkaError, TopicPartition
from install import KAFKA, kafka_jars
from processes import ENVIRONMENT
from waiting import LIMIT_SECONDS, require, until
from wire import Connection, Message

PARTITIONS = 2
LISTENERS = ["PLAINTEXT", "SASL", "MTLS", "CONTROLLER"]
USERS = ["strait", "app", "operator"]
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5
ANY_ACL = {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1}
OPERATIONS = [
    "Read",
    "Write",
    "Create",
    "Delete",
    "Alter",
    "Describe",
    "ClusterAction",
    "DescribeConfigs",
    "AlterConfigs",
]


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    value: str
    key: str = ""


def at_once[T](work: Callable[[T], object], items: Iterable[T]) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(work, items))


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def acls(user: str, kind: int, name: str, operations: str) -> list[Message]:
    """A name that ends with a dot or an underscore is a prefix."""
    resource = {"ResourceType": kind, "ResourceName": name, "ResourcePatternType": 4 if name[-1] in "._" else 3}
    entry = {**resource, "Principal": f"User:{user}", "Host": "*", "PermissionType": 3}
    return [{**entry, "Operation": 3 + OPERATIONS.index(operation)} for operation in operations.split()]


def create_topics(port: int, topics: dict[str, dict[str, str]], partitions: int, replicas: int) -> None:
    shape = {"NumPartitions": partitions, "ReplicationFactor": replicas}
    wanted = [
        {"Name": name, **shape, "Configs": [{"Name": key, "Value": value} for key, value in configs.items()]}
        for name, configs in topics.items()
    ]
    created = Connection(port).call("CreateTopics", 5, {"Topics": wanted, "timeoutMs": 30_000})["Topics"]
    require(not any(topic["ErrorCode"] for topic in created), f"topics were not created: {created}")


class Cluster:
    """Two brokers, of which the first is also the controller. A check can add a third."""

    def __init__(self, name: str, first_id: int, first_port: int, folder: Path) -> None:
        self.name, self.first_port, self.folder = name, first_port, folder
        self.brokers, self.spare = [first_id, first_id + 1], first_id + 2

    def port(self, listener: str = "PLAINTEXT", broker: int | None = None) -> int:
        index = 0 if broker is None else broker - self.brokers[0]
        return self.first_port + index * len(LISTENERS) + LISTENERS.index(listener)

    def all_ports(self) -> range:
        return range(self.first_port, self.port(LISTENERS[-1], self.spare) + 1)

    def home(self, broker: int) -> Path:
        return self.folder / "kafka" / f"{self.name}-{broker}"

    def peer(self, command: str, broker: int, *arguments: str) -> None:
        settings = {"STRAIT_PEERS": str(self.folder / "kafka"), "STRAIT_KAFKA_LIBS": str(kafka_jars().parent)}
        settings |= {"HEAP": "384m", "HEAP_MIN": "192m", "JIT_LEVEL": "1", "START_SECONDS": "180"}
        done = subprocess.run(
            [str(KAFKA), command, self.home(broker).name, *arguments],
            env=ENVIRONMENT | settings,
            capture_output=True,
            text=True,
            start_new_session=True,
        )
        require(done.returncode == 0, f"{command} of broker {broker} failed: {done.stderr}")

    def format(self, broker: int) -> None:
        is_controller = broker == self.brokers[0]
        listeners = [f"{name}://127.0.0.1:{self.port(name, broker)}" for name in LISTENERS]
        properties = f"""
            process.roles={"broker,controller" if is_controller else "broker"}
            listeners={",".join(listeners if is_controller else listeners[:-1])}
            advertised.listeners={",".join(listeners[:-1])}
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_SSL,MTLS:SSL,CONTROLLER:PLAINTEXT
            sasl.enabled.mechanisms=SCRAM-SHA-256
            listener.name.sasl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
            listener.name.mtls.ssl.client.auth=required
            ssl.keystore.type=PEM
            ssl.keystore.location={self.folder}/broker-keys.pem
            ssl.truststore.type=PEM
            ssl.truststore.location={self.folder}/broker-trust.pem
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:ANONYMOUS
            default.replication.factor=2
            offsets.topic.replication.factor=2
            transaction.state.log.replication.factor=2
            group.initial.rebalance.delay.ms=3000
            broker.session.timeout.ms=9000
            num.network.threads=2
        """  # noqa: E501
        role, voters = (
            "controller" if is_controller else "broker",
            f"{self.brokers[0]}@127.0.0.1:{self.port('CONTROLLER')}",
        )
        lines = [line.strip() for line in properties.strip().splitlines()]
        self.peer(
            "node",
            broker,
            str(self.port(broker=broker)),
            role,
            str(broker),
            self.name.ljust(21, "0") + "A",
            voters,
            *lines,
        )

    def start_broker(self, broker: int) -> None:
        if not self.home(broker).exists():
            self.format(broker)
        if not is_listening(self.port(broker=broker)):
            self.peer("restart", broker)

    def start(self) -> None:
        at_once(self.start_broker, self.brokers)
        until(f"the brokers of {self.name}", lambda: self.listed_brokers() >= set(self.brokers))

    def listed_brokers(self) -> set[int]:
        return {broker["NodeId"] for broker in self.call("Metadata", 12, {"Topics": []})["Brokers"]}

    def kill(self) -> None:
        at_once(partial(self.peer, "kill"), self.brokers)

    def elect_preferred_leaders(self) -> None:
        def have_returned() -> bool:
            self.call("ElectLeaders", 2, {"ElectionType": 0, "TopicPartitions": None, "TimeoutMs": 10_000})
            partitions = [partition for topic in self.topics().values() for partition in topic["Partitions"]]
            return all(partition["LeaderId"] == partition["ReplicaNodes"][0] for partition in partitions)

        until(f"the preferred leaders of {self.name}", have_returned, interval=1)

    def is_up(self) -> bool:
        return is_listening(self.port())

    def remove_spare(self) -> None:
        if self.home(self.spare).exists():
            self.peer("stop", self.spare)
            self.peer("wipe", self.spare)
            self.call("UnregisterBroker", 0, {"BrokerId": self.spare})

    def wipe(self) -> None:
        at_once(partial(self.peer, "wipe"), [*self.brokers, self.spare])

    def copy_logs(self, folder: Path) -> None:
        for log in (self.folder / "kafka").glob(f"{self.name}-*/log.log"):
            shutil.copy(log, folder / f"kafka-{log.parent.name}.log")

    def call(self, api: str, version: int, request: Message) -> Message:
        return Connection(self.port()).call(api, version, request)

    def topics(self) -> dict[str, Message]:
        return {topic["Name"]: topic for topic in self.call("Metadata", 12, {"Topics": None})["Topics"]}

    def clear(self) -> None:
        """Deletes the topics and the ACLs of an earlier run, and aborts its transactions."""
        self.remove_spare()
        self.call("DeleteAcls", 2, {"Filters": [ANY_ACL]})
        until(f"the end of the transactions at {self.name}", self.abort_transactions)

        def is_empty() -> bool:
            names = [name for name, topic in self.topics().items() if not topic["IsInternal"]]
            if names:
                self.call("DeleteTopics", 4, {"TopicNames": names, "TimeoutMs": 20_000})
            return not names

        until(f"the deletion of the topics at {self.name}", is_empty)

    def connections(self) -> list[Connection]:
        return [Connection(self.port(broker=broker)) for broker in self.brokers]

    def abort_transactions(self) -> bool:
        """Returns whether none was open."""
        found = 0
        for connection in self.connections():
            for state in connection.call("ListTransactions", 0, {"StateFilters": ["Ongoing"]})["TransactionStates"]:
                request = {"TransactionalId": state["TransactionalId"], "TransactionTimeoutMs": 1000}
                connection.call("InitProducerId", 4, request)
                found += 1
        return not found

    def allow(self, *entries: list[Message]) -> None:
        """Returns when all brokers know these ACLs, and therefore also the users and topics that preceded them."""
        creations = [acl for entry in entries for acl in entry]
        results = self.call("CreateAcls", 2, {"Creations": creations})["Results"]
        require(not any(result["ErrorCode"] for result in results), f"ACLs were not created: {results}")
        last = creations[-1]
        query = {**ANY_ACL, "ResourceTypeFilter": last["ResourceType"], "ResourceNameFilter": last["ResourceName"]}
        query |= {"PrincipalFilter": last["Principal"], "Operation": last["Operation"]}
        until("the ACLs", lambda: all(each.call("DescribeAcls", 2, query)["Resources"] for each in self.connections()))

    def prepare(self) -> None:
        """Adds the users, and the permissions of docs/security.md and docs/same-offsets.md."""
        for user in USERS:
            salt = secrets.token_bytes(16)
            salted = hashlib.pbkdf2_hmac("sha256", f"{user}-secret".encode(), salt, 4096)
            login = {"Name": user, "Mechanism": 1, "Iterations": 4096, "Salt": salt, "SaltedPassword": salted}
            self.call("AlterUserScramCredentials", 0, {"Upsertions": [login]})
        self.allow(
            acls("strait", TOPIC, "*", "Create Describe Read Write Alter Delete DescribeConfigs AlterConfigs"),
            acls("strait", GROUP, "*", "Read Describe"),
            acls("strait", TRANSACTIONAL_ID, "*", "Describe Write"),
            acls("strait", CLUSTER, "kafka-cluster", "Describe Alter DescribeConfigs"),
            acls("CN=strait", TOPIC, "__strait_", "Create Describe Read Write"),
            acls("CN=strait", CLUSTER, "kafka-cluster", "Describe"),
            acls("operator", CLUSTER, "kafka-cluster", "Describe DescribeConfigs"),
        )

    def read(self, topics: Iterable[str], isolation: str = "read_committed") -> list[Record]:
        """Reads the topics up to their ends."""
        settings = {"group.id": "audit", "enable.auto.commit": False, "enable.partition.eof": True, "log_level": 2}
        settings |= {"isolation.level": isolation, "fetch.wait.max.ms": 20, "auto.offset.reset": "earliest"}
        consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{self.port()}", **settings})
        unread = {(topic, partition) for topic in topics for partition in range(PARTITIONS)}
        consumer.assign([TopicPartition(topic, partition, 0) for topic, partition in unread])
        records, deadline = [], time.monotonic() + LIMIT_SECONDS
        while unread:
            require(time.monotonic() < deadline, f"{self.name} does not serve {sorted(unread)}")
            for message in consumer.consume(10_000, 0.1):
                topic, partition = message.topic(), message.partition()
                if message.error() is None:
                    value, key = message.value().decode(), (message.key() or b"").decode()
                    records.append(Record(topic, partition, message.offset(), value, key))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    unread.discard((topic, partition))
        consumer.close()
        return records
