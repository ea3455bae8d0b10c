// Payloads that the server decodes.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

const hex = (text) => ({ base64: Buffer.from(text, 'hex').toString('base64') });

test('Protobuf without a schema is shown beside its bytes, searched and exported', async (t) => {
  const topic = await node.topic('decoded', 'guessed');
  await topic.send([hex('08960112036162631801'), hex('0807')]);
  const tab = await visit(t, `${topic.address}?field=1%3D150`);
  await tab.seesRows(['0:0']);
  await tab.sees(/Protobuf{1: 150, 2: "abc"/);
  await tab.follow('0:0');
  await tab.sees(/Without a schema.*"1": 150/, tab.detail);
  await tab.click('Hex');
  await tab.sees('0896 0112', tab.detail);
  await tab.click('Export');
  assert.equal(JSON.parse(await tab.downloaded('Save')).offset, 0);
});

test('a schema is named, decoded numbers are not rounded, and a failure is explained', async (t) => {
  const schema = join(node.directory, 'order.avsc');
  writeFileSync(schema, JSON.stringify({ type: 'record', name: 'shop.Order', fields: [{ name: 'id', type: 'long' }] }));
  const at = await startServer(`schemas.files = ["shop.orders=${schema}"]`);
  t.after(() => at.kill());
  const topic = await at.topic('shop', 'orders');
  await topic.send([hex('8280808080808020'), hex('ffff')]);
  const tab = await visit(t, `${topic.address}?from=start`, { at });
  await tab.sees(/Avro{id: "9007199254740993"}.* not decodedHexff ff/);
  await tab.follow('0:0');
  await tab.sees('Avro Hex Copy Schema: shop.Order { "id": "9007199254740993" }', tab.detail);
  await tab.follow('0:1');
  await tab.sees('Not decoded as Avro', tab.detail);
  await tab.go(`${topic.address}?field=id%3D9007199254740993`);
  await tab.seesRows(['0:0']);
  await tab.sees('only the bytes of 1 message');
});

test('a key in Avro is shown, searched, and has columns', async (t) => {
  const schema = JSON.stringify({ type: 'record', name: 'Key', fields: [{ name: 'id', type: 'int' }] });
  const registry = createServer((_, response) => response.end(JSON.stringify({ schema }))).listen(0, '127.0.0.1');
  await once(registry, 'listening');
  t.after(() => registry.close());
  const at = await startServer(`schemas.registry.url = "http://127.0.0.1:${registry.address().port}"`);
  t.after(() => at.kill());
  const topic = await at.topic('shop', 'keyed');
  await topic.send(['0e', '10'].map((id) => ({ key_base64: hex(`0000000001${id}`).base64, text: 'x' })));
  const tab = await visit(t, `${topic.address}?filter=key.id<8&columns=key.id`, { at });
  await tab.seesRows(['0:0']);
  await tab.sees('0:0 7 {id: 7} x');
  await tab.follow('0:0');
  await tab.sees('{ "id": 7 }', tab.detail);
});
