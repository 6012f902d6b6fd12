"""The applications of kafka-python."""

import time
from functools import partial
from typing import Any

import roles
from kafka.consumer import KafkaConsumer
from kafka.consumer.subscription_state import ConsumerRebalanceListener
from kafka.errors import KafkaError
from kafka.producer import KafkaProducer
from roles import NAME, PARTITIONS, PLAIN, TXN, note


def settings(role: str) -> dict[str, Any]:
    return {
        "bootstrap_servers": roles.BOOTSTRAP,
        "client_id": f"{NAME}.{role}",
        "security_protocol": "SASL_SSL",
        "ssl_cafile": roles.AUTHORITY,
        "sasl_mechanism": "SCRAM-SHA-256",
        "sasl_plain_username": "app",
        "sasl_plain_password": "app-secret",
    }


def produce(role: str) -> None:
    def acked(number: int, at: Any) -> None:
        note(role, "acked", at.topic, at.partition, at.offset, number)

    producer = KafkaProducer(**settings(role), enable_idempotence=True)
    for number in roles.numbers(role, roles.RECORD_SECONDS):
        sent = producer.send(PLAIN, b"%d" % number, partition=number % PARTITIONS)
        sent.add_callback(partial(acked, number)).add_errback(lambda error: note(role, "error", repr(error)))


def transact(role: str) -> None:
    producer = KafkaProducer(**settings(role), transactional_id=f"{NAME}.txn")
    producer.init_transactions()
    for number in roles.numbers(role, roles.TRANSACTION_SECONDS):
        producer.begin_transaction()
        try:
            for sent in [producer.send(TXN, b"%d" % number, partition=partition) for partition in range(PARTITIONS)]:
                sent.get()
            producer.commit_transaction()
            note(role, "committed", number)
        except KafkaError as error:
            note(role, "aborted", number, repr(error))
            producer.abort_transaction()


class Rebalances(ConsumerRebalanceListener):  # type: ignore[misc]
    def __init__(self, role: str) -> None:
        self.role = role

    def on_partitions_assigned(self, assigned: Any) -> None:
        note(self.role, "rebalance", "assigned", assigned)

    def on_partitions_revoked(self, revoked: Any) -> None:
        note(self.role, "rebalance", "revoked", revoked)


def consume(role: str) -> None:
    group = {"group_id": f"{NAME}.classic", "isolation_level": "read_committed", "auto_offset_reset": "earliest"}
    consumer = KafkaConsumer(**settings(role), **group)
    consumer.subscribe([PLAIN, TXN], listener=Rebalances(role))
    while True:
        try:
            for records in consumer.poll(1000).values():
                for record in records:
                    note(role, "read", record.topic, record.partition, record.offset, record.value.decode())
        except KafkaError as error:
            note(role, "error", repr(error))
            time.sleep(1)


roles.run(produce, transact, consume)
