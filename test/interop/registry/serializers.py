"""Confluent's serializers for Python: serializers.py write|read BOOTSTRAP REGISTRY

write sends one order to each topic. read expects that order twice in each.
"""

import json
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format, timestamp_pb2

action, bootstrap, url = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
ORDER = {"item": "Käse", "price": {"cents": 250, "currency": "EUR"}}


def reference(name, kind, text, *references):
    registered = registry.register_schema_full_response("python-" + name, Schema(json.dumps(text), kind, list(references)))
    return SchemaReference(name, "python-" + name, registered.version)


def avro(settings):
    def record(name, **fields):
        return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}

    currency = reference("shop.Currency", "AVRO", {"type": "enum", "name": "shop.Currency", "symbols": ["USD", "EUR"]})
    money = reference("shop.Money", "AVRO", record("shop.Money", cents="long", currency="shop.Currency"), currency)
    order = Schema(json.dumps(record("shop.Order", item=["null", "string"], price="shop.Money")), "AVRO", [money])
    return ORDER, AvroSerializer(registry, order, conf=settings), AvroDeserializer(registry)


def json_schema(settings):
    def record(title, **properties):
        return {"title": title, "type": "object", "properties": properties, "additionalProperties": False}

    currency = reference("currency.json", "JSON", {"enum": ["USD", "EUR"]})
    money = reference("money.json", "JSON", record("Money", cents={"type": "integer"}, currency={"$ref": "currency.json"}), currency)
    order = Schema(json.dumps(record("Order", item={"type": "string"}, price={"$ref": "money.json"})), "JSON", [money])
    return ORDER, JSONSerializer(order, registry, conf=settings), JSONDeserializer(None, schema_registry_client=registry)


# Descriptors as protoc makes them. The order is nested in the second message, so that its indexes are not the default.
PROTO_FILES = [
    """name: "shop/money.proto" package: "shop" syntax: "proto3"
    message_type { name: "Money" field { name: "cents" number: 1 label: LABEL_OPTIONAL type: TYPE_INT64 } }""",
    """name: "shop/order.proto" package: "shop" syntax: "proto3"
    dependency: ["shop/money.proto", "google/protobuf/timestamp.proto"]
    message_type { name: "Unused" }
    message_type { name: "Sales" nested_type { name: "Order"
      field { name: "item" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
      field { name: "price" number: 2 label: LABEL_OPTIONAL type: TYPE_MESSAGE type_name: ".shop.Money" }
      field { name: "sold_at" number: 3 label: LABEL_OPTIONAL type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" } } }""",
]


def protobuf(settings):
    pool = descriptor_pool.Default()
    for text in PROTO_FILES:
        pool.Add(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()))
    order_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Sales.Order"))
    order = order_class(item="Käse", price={"cents": 250}, sold_at=timestamp_pb2.Timestamp(seconds=86400))
    return order, ProtobufSerializer(order_class, registry, settings), ProtobufDeserializer(order_class, {}, registry)


def write(topics):
    producer = Producer({"bootstrap.servers": bootstrap})
    errors = []
    for topic, (order, serialize, _) in topics.items():
        context = SerializationContext(topic, MessageField.VALUE, [])
        value = serialize(order, context)
        producer.produce(topic, value, headers=context.headers, on_delivery=lambda error, _: errors.append(error))
    producer.flush(120)
    assert errors == [None] * len(topics), errors


def read(topics):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "python", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in topics])
    messages = consumer.consume(2 * len(topics), 120)
    consumer.close()
    assert len(messages) == 2 * len(topics), messages
    for message in messages:
        order, _, deserialize = topics[message.topic()]
        got = deserialize(message.value(), SerializationContext(message.topic(), MessageField.VALUE, message.headers()))
        assert got == order, (message.topic(), message.offset(), got)
        assert bool(message.headers()) == message.topic().endswith("-header"), (message.topic(), message.headers())


all_topics = {}
for word, make in {"avro": avro, "protobuf": protobuf, "json-schema": json_schema}.items():
    all_topics[word + "-prefix"] = make({})
    all_topics[word + "-header"] = make({"schema.id.serializer": header_schema_id_serializer})
{"write": write, "read": read}[action](all_topics)
