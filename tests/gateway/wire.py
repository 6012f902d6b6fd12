"""Raw Kafka requests of any version. The layouts come from the definitions in Kafka's own jar."""

import base64
import hashlib
import hmac
import json
import re
import secrets
import socket
import ssl
import struct
import time
import zipfile
from functools import cache
from io import BytesIO
from typing import Any

from install import kafka_jars
from waiting import require

Message = dict[str, Any]
NUMBERS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q", "float64": ">d"}
NOT_LEADER, TOPIC_AUTHORIZATION_FAILED = 6, 29


@cache
def definition(name: str) -> Message:
    with zipfile.ZipFile(next(kafka_jars().glob("kafka-clients-*.jar"))) as jar:
        text = jar.read(f"common/message/{name}.json").decode()
    parsed: Message = json.loads(re.sub(r"(?m)^\s*//.*$", "", text))
    return parsed


@cache
def covers(versions: str, version: int) -> bool:
    if versions == "none":
        return False
    bounds = [int(bound) for bound in re.findall(r"\d+", versions)]
    return bounds[0] <= version and (versions.endswith("+") or version <= bounds[-1])


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def read_varint(source: BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 128 else byte & 127 | read_varint(source) << 7


class Layout:
    """One version of a message. It writes no tagged fields, and gives fields that are left out their defaults."""

    def __init__(self, name: str, version: int) -> None:
        self.definition, self.version = definition(name), version
        self.is_flexible = covers(self.definition["flexibleVersions"], version)

    def fields(self, parent: Message, kind: str) -> list[Message]:
        common = {shared["name"]: shared for shared in self.definition.get("commonStructs", [])}
        fields = (parent if "fields" in parent else common[kind])["fields"]
        return [field for field in fields if covers(field["versions"], self.version)]

    def write(self, field: Message, kind: str, value: Any) -> bytes:
        if kind in NUMBERS:
            default = str(field.get("default", "0"))
            default = {"true": "1", "false": "0"}.get(default, default)
            return struct.pack(NUMBERS[kind], int(default, 0) if value is None else value)
        if kind == "uuid":
            return bytes(value or 16)
        if kind[0].isupper():
            fields = [inner for inner in self.fields(field, kind) if "tag" not in inner]
            body = b"".join(self.write(inner, inner["type"], value.get(inner["name"])) for inner in fields)
            return body + b"\0" * self.is_flexible
        if value is None:
            length, body = -1 if covers(field.get("nullableVersions", "none"), self.version) else 0, b""
        elif kind.startswith("[]"):
            length, body = len(value), b"".join(self.write(field, kind[2:], item) for item in value)
        else:
            body = value.encode() if kind == "string" else value
            length = len(body)
        if self.is_flexible:
            return varint(length + 1) + body
        return struct.pack(">h" if kind == "string" else ">i", length) + body

    def read(self, field: Message, kind: str, source: BytesIO) -> Any:
        if kind in NUMBERS:
            return struct.unpack(NUMBERS[kind], source.read(struct.calcsize(NUMBERS[kind])))[0]
        if kind == "uuid":
            return source.read(16)
        if kind[0].isupper():
            return self.read_structure(self.fields(field, kind), source)
        prefix = "int16" if kind == "string" else "int32"
        length = read_varint(source) - 1 if self.is_flexible else self.read(field, prefix, source)
        if length < 0:
            return None
        if kind.startswith("[]"):
            return [self.read(field, kind[2:], source) for _ in range(length)]
        return source.read(length).decode() if kind == "string" else source.read(length)

    def read_structure(self, fields: list[Message], source: BytesIO) -> Message:
        found = {field["name"]: self.read(field, field["type"], source) for field in fields if "tag" not in field}
        for _ in range(read_varint(source) if self.is_flexible else 0):
            tag, data = read_varint(source), source.read(read_varint(source))
            for field in fields:
                if field.get("tag") == tag:
                    found[field["name"]] = self.read(field, field["type"], BytesIO(data))
        return found


def frame(api: str, version: int, request: Message, correlation_id: int = 0) -> bytes:
    layout = Layout(f"{api}Request", version)
    header = struct.pack(">hhih3s", layout.definition["apiKey"], version, correlation_id, 3, b"raw")
    body = header + b"\0" * layout.is_flexible + layout.write(layout.definition, "Request", request)
    return struct.pack(">i", len(body)) + body


class Connection:
    """A connection to a port on loopback. With `user`, it logs in by SCRAM."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None, user: str | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.port, self.sent, self.last_response = port, 0, b""
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        if user:
            self.log_in(user, f"{user}-secret")

    def __del__(self) -> None:
        if hasattr(self, "socket"):
            self.socket.close()

    def send(self, api: str, version: int, request: Message) -> None:
        self.sent += 1
        self.socket.sendall(frame(api, version, request, self.sent))

    def read_exactly(self, count: int) -> bytes:
        data = bytearray()
        while len(data) < count:
            if not (more := self.socket.recv(count - len(data))):
                raise ConnectionError("the connection was closed")
            data += more
        return bytes(data)

    def receive(self, api: str, version: int) -> Message:
        self.last_response = self.read_exactly(int.from_bytes(self.read_exactly(4), "big"))
        layout = Layout(f"{api}Response", version)
        source = BytesIO(self.last_response[4 + (layout.is_flexible and api != "ApiVersions") :])
        response: Message = layout.read(layout.definition, "Response", source)
        require(not source.read(), f"the response to {api} v{version} has bytes after its end")
        return response

    def call(self, api: str, version: int, request: Message) -> Message:
        self.send(api, version, request)
        return self.receive(api, version)

    def log_in(self, user: str, password: str) -> None:
        def exchange(text: str) -> str:
            response = self.call("SaslAuthenticate", 1, {"AuthBytes": text.encode()})
            require(response["ErrorCode"] == 0, f"{user} cannot log in: {response['ErrorMessage']}")
            return str(response["AuthBytes"].decode())

        self.call("SaslHandshake", 1, {"Mechanism": "SCRAM-SHA-256"})
        first = f"n={user},r={secrets.token_hex()}"
        challenge = exchange(f"n,,{first}")
        parts = dict(part.split("=", 1) for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(parts["s"]), int(parts["i"]))
        key, final = hmac.digest(salted, b"Client Key", "sha256"), f"c=biws,r={parts['r']}"
        signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{final}".encode(), "sha256")
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        exchange(f"{final},p={base64.b64encode(proof).decode()}")

    def offered_versions(self, api: str) -> list[int]:
        """The versions that the other end offers, and that Kafka still defines."""
        defined = definition(f"{api}Request")
        offers = [offer for offer in self.call("ApiVersions", 0, {})["ApiKeys"] if offer["ApiKey"] == defined["apiKey"]]
        versions = [version for offer in offers for version in range(offer["MinVersion"], offer["MaxVersion"] + 1)]
        return [version for version in versions if covers(defined["validVersions"], version)]

    def metadata(self, topic: str) -> Message:
        return self.call("Metadata", 12, {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False})

    def leader_port(self, topic: str) -> int:
        """The advertised port of the leader of the topic's first partition."""
        metadata = self.metadata(topic)
        leaders = [p["LeaderId"] for p in metadata["Topics"][0]["Partitions"] if p["PartitionIndex"] == 0]
        ports = [int(broker["Port"]) for broker in metadata["Brokers"] if broker["NodeId"] in leaders]
        require(ports, f"{topic} has no leader: {metadata}")
        return ports[0]

    def produce(self, topic: str, records: bytes, partition: int = 0) -> int:
        """Returns the error code."""
        return produce_error(self.call("Produce", 9, produce_request(topic, records, partition)))


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def batch(value: str, producer_id: int = -1, epoch: int = -1, sequence: int = -1) -> bytes:
    """A batch of one record without a key."""
    record = b"\0\0\0\1" + varint(2 * len(value)) + value.encode() + b"\0"
    now = int(time.time() * 1000)
    body = struct.pack(">hiqqqhii", 0, 0, now, now, producer_id, epoch, sequence, 1) + varint(2 * len(record)) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def produce_request(topic: str, records: bytes, partition: int = 0, topic_id: bytes | None = None) -> Message:
    data = {"Name": topic, "TopicId": topic_id, "PartitionData": [{"Index": partition, "Records": records}]}
    return {"Acks": -1, "TimeoutMs": 20_000, "TopicData": [data]}


def produce_error(response: Message) -> int:
    return int(response["Responses"][0]["PartitionResponses"][0]["ErrorCode"])


def fetch_request(topic: str, max_bytes: int, topic_id: bytes | None = None) -> Message:
    partitions = [{"Partition": 0, "PartitionMaxBytes": max_bytes}]
    return {"MaxBytes": max_bytes, "Topics": [{"Topic": topic, "TopicId": topic_id, "Partitions": partitions}]}


def fetched(response: Message) -> Message:
    partition: Message = response["Responses"][0]["Partitions"][0]
    return partition
