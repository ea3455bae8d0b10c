// serializers.js URL[,URL]...: see kafka_registry.go. Only the client retries, so any error ends the program.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { create, createFileRegistry } from "@bufbuild/protobuf";
import { FieldDescriptorProto_Label, FieldDescriptorProto_Type, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import sr from "@confluentinc/schemaregistry";

const { VALUE } = sr.SerdeType;
const registry = new sr.SchemaRegistryClient({
  baseURLs: process.argv[2].split(","),
  basicAuthCredentials: { credentialsSource: "USER_INFO", userInfo: "iggy:iggy" },
  maxRetries: 1,
  retriesWaitMs: 10,
});

/**
 * Each format writes a value under a new version, and returns the bytes with their deserializer.
 * @type {Record<string, (topic: string, value: Record<string, string>) => Promise<[Buffer, sr.Deserializer]>>}
 */
const formats = {
  async avro(topic, value) {
    const fields = Object.keys(value).map((name) => ({ name, type: "string", default: "" }));
    await registry.register(`${topic}-value`, { schema: JSON.stringify({ type: "record", name: "Order", fields }) });
    return [await new sr.AvroSerializer(registry, VALUE, { useLatestVersion: true }).serialize(topic, value), new sr.AvroDeserializer(registry, VALUE, {})];
  },
  async json(topic, value) {
    const properties = Object.fromEntries(Object.keys(value).map((name) => [name, { type: "string" }]));
    await registry.register(`${topic}-value`, { schemaType: "JSON", schema: JSON.stringify({ type: "object", additionalProperties: false, properties }) });
    return [await new sr.JsonSerializer(registry, VALUE, { useLatestVersion: true }).serialize(topic, value), new sr.JsonDeserializer(registry, VALUE, { validate: true })];
  },
  async protobuf(topic, value) {
    const field = Object.keys(value).map((name, i) => ({ name, number: i + 1, type: FieldDescriptorProto_Type.STRING, label: FieldDescriptorProto_Label.OPTIONAL }));
    const file = { name: "order.proto", package: "shop", syntax: "proto3", messageType: [{ name: "Order", field }] };
    const order = createFileRegistry(create(FileDescriptorSetSchema, { file: [file] })).getMessage("shop.Order");
    const serializer = new sr.ProtobufSerializer(registry, VALUE, { autoRegisterSchemas: true });
    serializer.registry.add(order);
    return [await serializer.serialize(topic, create(order, value)), new sr.ProtobufDeserializer(registry, VALUE, {})];
  },
};

for (let round = 0, sent = {}; ; round++) {
  sent[`f${round}x`] = "é";
  for (const [name, write] of Object.entries(formats)) {
    const topic = `node-${name}`;
    const [bytes, deserializer] = await write(topic, sent);
    registry.clearCaches();
    const { $typeName, ...got } = await deserializer.deserialize(topic, bytes);
    assert.deepEqual(got, sent);
    console.log(`schema ${topic}-value ${round} ${bytes.readInt32BE(1)}`);
  }
  console.log(`round ${round} done`);
  await setTimeout(200);
}
