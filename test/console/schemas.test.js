// The pages of the schema registry, and sending by a schema.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suite } from './support/suite.js';

const { node, visit } = await suite();
const register = (subject, schema) => node.ask('POST', `/v1/subjects/${encodeURIComponent(subject)}/versions`, { schema: JSON.stringify(schema) });
const order = (...more) => ({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }, ...more] });

test('versions and their differences are shown as text', async (t) => {
  const subject = ':.eu:<b>a/b';
  await register(subject, order({ name: 'old', type: 'int' }));
  await register(subject, order({ name: 'note', type: 'string', default: '<img src=x>' }));
  const tab = await visit(t, '#/');
  await tab.press('s');
  await tab.follow(subject);
  await tab.sees('+ "default": "<img src=x>"', tab.page.locator('ins').last());
  await tab.sees('- "name": "old"', tab.page.locator('del').first());
  await tab.follow('1');
  await tab.sees(/^[^+-]*"old"[^+-]*$/, tab.page.locator('.schema'));
  await tab.field('Compare with').selectOption('Changes from version 2');
  await tab.sees('+ "name": "old"');
  await node.galgo('schema', 'delete', subject, '1');
  await tab.sees('Version 1, deleted');
});

test('Send encodes by the schemas of the topic, and so do the commands that it shows', async (t) => {
  const topic = await node.topic('shop', 'orders', 1);
  await register('shop.orders-value', order());
  await register('shop.orders-key', 'string');
  const tab = await visit(t, `${topic.address}/schema`);
  await tab.sees('Version 1 of shop.orders-value');
  const draft = async (payload, form) => {
    await tab.click('Send…');
    await tab.sees('Avro, version 1 of shop.orders-value', tab.dialog);
    if (form) await tab.field('Written as').selectOption(form);
    await tab.field('Payload').fill(payload);
    await tab.field('Key').fill('ada');
  };
  const send = async () => {
    await node.shell((await tab.commands())[0]);
    await tab.click('Send');
    await tab.dialog.waitFor({ state: 'detached' });
  };
  await draft('{"id": "x"}');
  await tab.click('Send');
  await tab.sees('field "id"', tab.dialog);
  await tab.field('Payload').fill('{\n"id": 1\n}');
  await send();
  await draft('id\n2\n', 'CSV, by the schema');
  await send();
  await draft('plain', 'Text or JSON');
  await tab.sees('without its schema', tab.dialog);
  await send();
  const { messages } = await node.ask('GET', '/v1/topics/shop.orders/messages?decode=true');
  assert.deepEqual(
    messages.map((m) => (m.text === 'plain' ? m.key : m.decoded_key.json + m.decoded.json.id)),
    ['ada1', 'ada1', 'ada2', 'ada2', 'ada', 'ada'],
  );
});

test('a retry is stored once although the topic has got a schema since', async (t) => {
  const topic = await node.topic('late', 'orders', 1);
  const tab = await visit(t, `${topic.address}/schema`);
  await tab.click('Send…');
  await tab.field('Payload').fill('{"id": 1}');
  await tab.page.route(/messages$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await tab.click('Send');
  await tab.sees('does not answer');
  await register('late.orders-value', order());
  await tab.sees('Version 1 of late.orders-value');
  await tab.settled();
  await tab.click('Send');
  await tab.dialog.waitFor({ state: 'detached' });
  assert.equal((await topic.ask('GET', '/messages')).messages.length, 1);
});
