// Expressions, end times, columns and decoders.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

const base64 = (hex) => Buffer.from(hex, 'hex').toString('base64');

test('an expression selects, and says what it could not check', async (t) => {
  const topic = await node.topic('shop', 'orders');
  await topic.send([{ json: { status: 'paid', total: 295 } }, { json: { status: 'open', total: 300 } }, { json: { status: 'new', total: '?' } }]);
  const tab = await visit(t, `${topic.address}?field=status!%3Dpaid`);
  await tab.seesRows(['0:2', '0:1']);
  await tab.field('Search in').selectOption('Expression');
  const search = (text) =>
    tab
      .field('Search for')
      .fill(text)
      .then(() => tab.click('Search'));
  await search('value.status != "paid" and value.total >= 290');
  await tab.seesRows(['0:1']);
  await tab.sees(/failed on 1 message At offset 2 .* compares text with a number/);
  await tab.click('Export');
  await tab.sees('failed on 1 message', tab.dialog);
  assert.equal(JSON.parse(await tab.downloaded('Save')).offset, 1);
  await search('value.stauts == "paid"');
  await tab.sees('No message that was checked has value.stauts');
  await search('status == "paid"');
  await tab.sees('write value.status');
});

test('a search ends at a time, in both directions', async (t) => {
  const topic = await node.topic('shop', 'copied');
  await topic.send(range(4, (i) => ({ text: `day ${i + 1}`, sent_at: `2025-01-0${i + 1}T12:00:00Z` })));
  const tab = await visit(t, `${topic.address}?from=start&filter=offset>0`);
  await tab.field('Until').fill('2025-01-04');
  await tab.click('Search');
  await tab.seesRows(['0:1', '0:2']);
  await tab.sees('2025-01-03 13:00');
  await tab.click('Command');
  assert.equal(await node.shell((await tab.commands())[0]), 'day 2\nday 3\n');
  await tab.press('Escape');
  await tab.field('Start').selectOption('Newest first');
  await tab.seesRows(['0:2', '0:1']);
  await tab.field('Clock').selectOption('When stored');
  await tab.click('Search');
  await tab.sees('No message matches');
});

test('chosen fields are columns, also after a search, and a long header has the whole width', async (t) => {
  const topic = await node.topic('shop', 'events');
  const text = '{"id":"e-1","type":"order.placed","source":"/web","data":{"id":9007199254740993,"a,b":[{"c":"<i>"}]}}';
  const trace = 'java.lang.IllegalStateException: no stock\n\tat com.example.shop.Orders.place(Orders.java:41)';
  await topic.send([{ text: 'plain' }, { text, headers: [{ key: 'kafka_dlt-exception-stacktrace', value: trace }] }]);
  const tab = await visit(t, topic.address);
  await tab.click('View');
  for (const name of ['value.data.id', 'value.data["a\\u002cb"]']) await tab.field(name).check();
  await tab.click('Show');
  await tab.click('Search');
  await tab.sees(/0:1 9007199254740993 \[{c: "<i>"}\] .* 0:0 – – plain/);
  await tab.follow('0:1');
  const [header, list] = await Promise.all(['dd', 'dl'].map((tag) => tab.detail.locator(tag).first().boundingBox()));
  assert.equal(header.width, list.width);
});

test('a field beyond the start of a long message does not look missing', async (t) => {
  const topic = await node.topic('shop', 'long');
  await topic.send([{ json: { first: 7, filler: 'x'.repeat(5000), last: 8 } }]);
  const tab = await visit(t, `${topic.address}?columns=value.first,value.last,headers.none`);
  await tab.sees(/0:0 7 open to see –/);
  await tab.click('View');
  await tab.sees('may have more fields', tab.dialog);
});

test('keys and values are read with the chosen decoders', async (t) => {
  const topic = await node.topic('shop', 'counts');
  await topic.send([
    { key_base64: base64('3dcccccd'), base64: base64('0020000000000001') },
    { key: 'a', base64: base64('fffffffe') },
    { base64: base64('ffffff') },
  ]);
  const tab = await visit(t, `${topic.address}?from=start`);
  await tab.click('View');
  await tab.field('Show keys as').selectOption('Float');
  await tab.field('Show values as').selectOption('Integer');
  await tab.click('Show');
  await tab.sees(/0\.1 9007199254740993 .* a -2 .* not decodedHexff ff ff/);
  await tab.follow('0:0');
  await tab.sees(/Integer Hex Copy 9007199254740993 .* 0\.1 /, tab.detail);
});
