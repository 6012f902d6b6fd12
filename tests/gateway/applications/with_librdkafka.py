"""The applications of librdkafka."""

from collections.abc import Callable
from functools import partial
from typing import Any

import roles
from confluent_kafka import Consumer, KafkaException, Producer
from roles import NAME, PARTITIONS, PLAIN, TXN, note


def settings(role: str) -> dict[str, Any]:
    return {
        "bootstrap.servers": roles.BOOTSTRAP,
        "client.id": f"{NAME}.{role}",
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": roles.AUTHORITY,
        "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": "app",
        "sasl.password": "app-secret",
        # librdkafka recovers from the errors that it does not call fatal.
        "error_cb": lambda error: note(role, "fatal" if error.fatal() else "notice", error),
    }


def report(role: str, event: str, error: Any, message: Any) -> None:
    if error:
        note(role, "error", error)
    else:
        note(role, event, message.topic(), message.partition(), message.offset(), message.value().decode())


def produce(role: str) -> None:
    producer = Producer({**settings(role), "enable.idempotence": True})
    for number in roles.numbers(role, roles.RECORD_SECONDS):
        producer.produce(PLAIN, str(number), partition=number % PARTITIONS, on_delivery=partial(report, role, "acked"))
        producer.poll(0.1)


def repeat_if_retriable(role: str, call: Callable[[], None]) -> None:
    for _ in range(3):
        try:
            return call()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            note(role, "error", error)
    call()


def transact(role: str) -> None:
    producer = Producer({**settings(role), "transactional.id": f"{NAME}.txn"})
    producer.init_transactions()
    for number in roles.numbers(role, roles.TRANSACTION_SECONDS):
        producer.begin_transaction()
        try:
            for partition in range(PARTITIONS):
                producer.produce(TXN, str(number), partition=partition)
            repeat_if_retriable(role, producer.commit_transaction)
            note(role, "committed", number)
        except KafkaException as error:
            note(role, "aborted", number, error)
            repeat_if_retriable(role, producer.abort_transaction)


def consume(role: str) -> None:
    def changed(change: str, _: Any, partitions: Any) -> None:
        note(role, "rebalance", change, [f"{partition.topic}-{partition.partition}" for partition in partitions])

    group = {"group.id": f"{NAME}.classic", "isolation.level": "read_committed", "auto.offset.reset": "earliest"}
    consumer = Consumer({**settings(role), **group})
    consumer.subscribe([PLAIN, TXN], on_assign=partial(changed, "assigned"), on_revoke=partial(changed, "revoked"))
    while True:
        if (message := consumer.poll(1)) is not None:
            report(role, "read", message.error(), message)


roles.run(produce, transact, consume)
