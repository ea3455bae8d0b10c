// The pages of the schema registry, and sending by a schema.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from './support/server.js';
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

test('a subject is registered, given a compatibility and deleted', async (t) => {
  const subject = 'a/<i>b-value';
  const tab = await visit(t, '#/schemas');
  const submit = async (verb) => {
    await tab.click(verb);
    await tab.dialog.waitFor({ state: 'detached' });
  };
  await tab.click('Register…');
  await tab.field('Subject').fill(subject);
  await tab.field('Schema').fill(JSON.stringify(order()));
  await submit('Register');
  await tab.sees(`version 1 of ${subject}`);
  await tab.sees('"Order"', tab.page.locator('.schema'));

  const registerIncompatible = async () => {
    await tab.click('Register…');
    assert.match(await tab.field('Schema').inputValue(), /"Order"/);
    await tab.field('Schema').fill(JSON.stringify(order({ name: 'must', type: 'int' })));
    await tab.click('Register');
  };
  await registerIncompatible();
  await tab.sees('must', tab.dialog.getByRole('alert'));
  await tab.click('Cancel');
  await tab.click('Compatibility…');
  await tab.field('Compatibility').selectOption('NONE');
  await submit('Change');
  await tab.sees('compatibility: NONE');
  await registerIncompatible();
  await tab.sees('Version 2', tab.page.locator('h2').first());
  await tab.click('Compatibility…');
  await tab.field('Compatibility').selectOption('inherit');
  await node.shell((await tab.commands())[0]);
  await tab.click('Cancel');
  await tab.sees('compatibility: BACKWARD');

  await tab.click('Delete version…');
  await tab.confirm(subject);
  await submit('Delete');
  await tab.sees('Version 2, deleted');
  await tab.click('Delete…');
  await tab.confirm(subject);
  await submit('Delete');
  await tab.sees(/2 deleted .* 1 deleted/);
  await tab.click('Delete…');
  await tab.sees('This cannot be undone', tab.dialog);
  await tab.confirm(subject);
  await submit('Delete permanently');
  const { subjects } = await node.ask('GET', '/v1/subjects?deleted=true');
  assert.ok(!subjects.some((one) => one.subject === subject));
});

test('a topic gets a schema with a reference, and the command that is shown registers the same', async (t) => {
  const topic = await node.topic('refer', 'orders', 1);
  await register('customer', { type: 'record', name: 'Customer', fields: [] });
  const tab = await visit(t, `${topic.address}/schema`);
  await tab.page.getByRole('region', { name: 'Value' }).getByRole('button', { name: 'Register…' }).click();
  await tab.field('Schema').fill(JSON.stringify(order({ name: 'by', type: 'Customer' })));
  await tab.field('References').fill('Customer');
  await tab.click('Register');
  await tab.sees('as NAME=SUBJECT', tab.dialog.getByRole('alert'));
  await tab.field('References').fill('Customer=customer');
  const [command] = await tab.commands();
  await tab.click('Register');
  await tab.sees('Customer: version 1 of customer');
  await node.shell(command);
  assert.equal((await node.ask('GET', '/v1/subjects/refer.orders-value/versions')).versions.length, 1);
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
  await tab.sees(/field "id".*set "Written as"/, tab.dialog);
  assert.doesNotMatch(await tab.dialog.getByRole('alert').innerText(), /GET|encode=|\[0\]/);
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

test('a copy is edited decoded, goes where its key belongs, and is encoded for its topic', async (t) => {
  const [from, typed, plain] = [await node.topic('copied', 'from', 8), await node.topic('copied', 'typed'), await node.topic('copied', 'plain')];
  await register('copied.from-value', order());
  await register('copied.from-key', 'string');
  await register('copied.typed-value', { ...order(), name: 'Other' });
  const [{ partition: home }] = (await from.send([{ text: '{"id": 0}', key: 'bob' }])).partitions;
  const partition = (home + 1) % 8;
  await from.send([{ text: '{"id": 1}', key: 'ada', partition }]);
  const tab = await visit(t, from.address);
  const copy = async (fields, form) => {
    await tab.go(`${from.address}?message=${partition}-0`);
    await tab.sees(`Partition ${partition}, offset 0`, tab.detail);
    await tab.click('Send a copy…');
    await tab.sees('version 1 of copied.from-value', tab.dialog);
    assert.deepEqual([JSON.parse(await tab.field('Payload').inputValue()).id, await tab.field('Key').inputValue()], [1, 'ada']);
    if (form) await tab.field('Written as').selectOption(form);
    for (const [name, value] of Object.entries(fields)) await tab.field(name).fill(value);
    await eventually(async () => assert.match((await tab.commands()).at(-1), new RegExp(`topics/${fields['To topic']?.split('.')[1] ?? 'from'}/`)));
    await tab.click('Send');
    await eventually(async () => assert.equal(await tab.dialog.count(), 0, `${await tab.dialog.getByRole('alert').allInnerTexts()}`));
  };
  const stored = async (topic, query = '') => (await topic.ask('GET', `/messages?decode=true${query}`)).messages;
  const shown = (m) => `${m.decoded_key?.json ?? m.key} ${(m.decoded?.json ?? m.json).id}`;
  await copy({});
  await copy({ Payload: '{"id": 2}' });
  await copy({ Key: 'bob' });
  assert.deepEqual((await stored(from, `&partition=${partition}`)).map(shown), ['ada 1', 'ada 1', 'ada 2']);
  assert.deepEqual((await stored(from, `&partition=${home}`)).map(shown), ['bob 0', 'bob 1']);
  await copy({ Payload: 'id\n3\n' }, 'CSV, by the schema');
  assert.ok((await stored(from)).map(shown).includes('ada 3'));
  await copy({ 'To topic': 'copied.typed' });
  await copy({ 'To topic': 'copied.plain' });
  assert.deepEqual([...(await stored(typed)), ...(await stored(plain))].map(shown), ['ada 1', 'ada 1']);
  assert.match((await stored(typed))[0].decoded.schema, /Other/);
});
