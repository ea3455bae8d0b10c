"""serializers.py URL[,URL]... BOOTSTRAP: see kafka_registry.go. Only the clients retry, so any error ends the program."""
import itertools
import json
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2

MODES = [
    {},
    {"auto.register.schemas": False},
    {"auto.register.schemas": False, "use.latest.version": True},
    {"schema.id.serializer": header_schema_id_serializer},
]
registry = SchemaRegistryClient({"url": sys.argv[1], "basic.auth.user.info": "iggy:iggy", "max.retries": 1, "retries.wait.ms": 10})


def referring(kind, schema, name, referred):
    subject = "python-money-" + kind
    registry.register_schema(subject, Schema(json.dumps(referred), kind))
    return Schema(json.dumps(schema), kind, [SchemaReference(name, subject, 1)])


def avro(fields, mode):
    money = {"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "long"}]}
    order = {"type": "record", "name": "Order", "fields": [{"name": "price", "type": "Money"}] + [{"name": f, "type": "string", "default": ""} for f in fields]}
    schema = referring("AVRO", order, "Money", money)
    return AvroSerializer(registry, schema, conf=mode), AvroDeserializer(registry), dict


def json_schema(fields, mode):
    money = {"type": "object", "properties": {"cents": {"type": "integer"}}}
    order = {"type": "object", "additionalProperties": False, "properties": {"price": {"$ref": "money.json"}} | {f: {"type": "string"} for f in fields}}
    schema = referring("JSON", order, "money.json", money)
    return JSONSerializer(schema, registry, conf=mode), JSONDeserializer(None, schema_registry_client=registry), dict


def protobuf(fields, mode):
    def file(name, message, members, imports=()):
        numbered = [{"number": i + 1, "label": "LABEL_OPTIONAL"} | m for i, m in enumerate(members)]
        return descriptor_pb2.FileDescriptorProto(name=name, package="shop", syntax="proto3", dependency=imports, message_type=[{"name": message, "field": numbered}])

    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    pool.Add(file("python/money.proto", "Money", [{"name": "cents", "type": "TYPE_INT64"}]))
    members = [{"name": n, "type": "TYPE_MESSAGE", "type_name": t} for n, t in [("price", ".shop.Money"), ("at", ".google.protobuf.Timestamp")]]
    members += [{"name": f, "type": "TYPE_STRING"} for f in fields]
    pool.Add(file("order.proto", "Order", members, ["python/money.proto", "google/protobuf/timestamp.proto"]))
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    return ProtobufSerializer(order, registry, mode), ProtobufDeserializer(order, schema_registry_client=registry), order


producer = Producer({"bootstrap.servers": sys.argv[2], "enable.idempotence": True})
consumer = Consumer({"bootstrap.servers": sys.argv[2], "group.id": "python", "enable.auto.commit": False})
consumer.assign([TopicPartition("python", 0, 0)])
for number in itertools.count():
    fields = [f"f{i}x" for i in range(number + 1)]
    for kind, mode in itertools.product([avro, json_schema, protobuf], MODES):
        topic = "python-" + kind.__name__
        registry.clear_caches()
        serialize, deserialize, make = kind(fields, dict(mode))
        sent, context = make(price={"cents": number}, **{f: "crème brûlée" for f in fields}), SerializationContext(topic, MessageField.VALUE, [])
        value = serialize(sent, context)
        assert bool(context.headers) == ("schema.id.serializer" in mode)
        producer.produce("python", value, headers=context.headers)
        record = consumer.poll()
        registry.clear_caches()
        got = deserialize(record.value(), SerializationContext(topic, MessageField.VALUE, record.headers()))
        assert got == sent, (topic, mode, got, sent)
        if not context.headers:
            print("schema", topic + "-value", number, int.from_bytes(value[1:5], "big"), flush=True)
    print("round", number, "done", flush=True)
    time.sleep(0.2)
