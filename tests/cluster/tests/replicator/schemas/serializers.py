"""Usage: serializers.py BOOTSTRAP REGISTRY TOPIC_PREFIX (write=N | read=N)...

write=N writes records with generation N of each format's schema, which has N fields and references a shared schema.
read=N requires exactly the records of the generations 1 to N.
"""

import json
import sys
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

Json = dict[str, Any]
# A serializer or deserializer, which takes a value and its context.
Codec = Callable[[Any, Any], Any]

RECORDS = 50
bootstrap, url, prefix, *actions = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})


def fields(generation: int) -> list[str]:
    return [f"field{number}" for number in range(generation)]


def record(generation: int, number: int) -> Json:
    return {"price": {"currency": "EUR"}} | {name: f"{generation}/{number}" for name in fields(generation)}


def referencing(kind: str, schema: Json, name: str, shared: Json) -> Any:
    subject = f"shared-{kind.lower()}-money"
    registry.register_schema(subject, Schema(json.dumps(shared), kind))
    version = registry.get_latest_version(subject).version
    return Schema(json.dumps(schema), kind, [SchemaReference(name, subject, version)])


def avro_serializer(generation: int) -> Codec:
    money = {"type": "record", "name": "Money", "fields": [{"name": "currency", "type": "string"}]}
    own = [{"name": name, "type": "string", "default": ""} for name in fields(generation)]
    order = {"type": "record", "name": "Order", "fields": [{"name": "price", "type": "Money"}, *own]}
    serialize: Codec = AvroSerializer(registry, referencing("AVRO", order, "Money", money))
    return serialize


def json_serializer(generation: int) -> Codec:
    money = {"type": "object", "properties": {"currency": {"type": "string"}}}
    own = {name: {"type": "string"} for name in fields(generation)}
    order = {"title": "Order", "type": "object", "properties": {"price": {"$ref": "money.json"}} | own}
    schema = referencing("JSON", order | {"additionalProperties": False}, "money.json", money)
    serialize: Codec = JSONSerializer(schema, registry)
    return serialize


def protobuf_class(generation: int) -> Any:
    field, pool = descriptor_pb2.FieldDescriptorProto, descriptor_pool.DescriptorPool()
    money = descriptor_pb2.FileDescriptorProto(name="shared/money.proto", syntax="proto3")
    money.message_type.add(name="Money").field.add(name="currency", number=1, type=field.TYPE_STRING)
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", syntax="proto3", dependency=[money.name])
    order = file.message_type.add(name="Order")
    order.field.add(name="price", number=1, type=field.TYPE_MESSAGE, type_name=".Money")
    for number, name in enumerate(fields(generation), 2):
        order.field.add(name=name, number=number, type=field.TYPE_STRING)
    pool.Add(money)
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("Order"))


def protobuf_serializer(generation: int) -> Codec:
    order = protobuf_class(generation)
    serialize = ProtobufSerializer(order, registry)
    return lambda value, context: serialize(json_format.ParseDict(value, order()), context)


def protobuf_deserializer(generation: int) -> Codec:
    deserialize = ProtobufDeserializer(protobuf_class(generation), {}, registry)
    return lambda data, context: json_format.MessageToDict(deserialize(data, context))


def write(generation: int) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    for name, make in [("avro", avro_serializer), ("protobuf", protobuf_serializer), ("json", json_serializer)]:
        topic, serialize = prefix + name, make(generation)
        for number in range(RECORDS):
            parts = [SerializationContext(topic, part) for part in (MessageField.KEY, MessageField.VALUE)]
            key, value = (serialize(record(generation, number), part) for part in parts)
            producer.produce(topic, value, key)
    assert producer.flush(60) == 0


def read(generation: int) -> None:
    expected = [record(one, number) for one in range(1, generation + 1) for number in range(RECORDS)]
    for name, deserialize in [
        ("avro", AvroDeserializer(registry)),
        ("protobuf", protobuf_deserializer(generation)),
        ("json", JSONDeserializer(None, schema_registry_client=registry)),
    ]:
        settings = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True}
        topic, consumer, values = prefix + name, Consumer({"bootstrap.servers": bootstrap} | settings), []
        consumer.assign([TopicPartition(topic, 0, 0)])
        while not (message := consumer.poll(60)).error():
            values.append(deserialize(message.value(), SerializationContext(topic, MessageField.VALUE)))
            assert deserialize(message.key(), SerializationContext(topic, MessageField.KEY)) == values[-1]
        assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
        consumer.close()
        assert values == expected, (topic, values)
        print(f"{topic}: read {len(values)} records")


for action in actions:
    verb, count = action.split("=")
    {"write": write, "read": read}[verb](int(count))
