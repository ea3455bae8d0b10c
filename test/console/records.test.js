// Messages as Kafka clients write them.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

const trace = `Timeout at ${'frame\n'.repeat(140)}the end`;
const odd = [
  {
    text: String.raw`{"name": "Zo\u00eb"}`,
    key: 'zoe',
    sent_at: '2020-02-03T04:05:06.007Z',
    headers: [
      { key: 'error', value: trace },
      { key: 'none', value: null },
      { key: 'blank', value: '' },
      { key: '', value: '' },
    ],
  },
  { base64: 'AP8=', key_base64: 'AAAAKg==' },
  { tombstone: true, key: 'zoe' },
  { tombstone: true, key: null },
  { text: '', key_base64: '' },
];

const members = ['base64', 'key', 'key_base64', 'tombstone', 'headers'];
async function stored(topic, wanted = members) {
  const { messages } = await topic.ask('GET', '/messages?encoding=base64');
  return messages.map((message) => wanted.map((member) => message[member]));
}

test('long, null and empty headers, binary keys and tombstones are shown as they were sent, and found', async (t) => {
  const topic = await node.topic('odd', 'shown');
  await topic.send(odd);
  const tab = await visit(t, `${topic.address}?from=start`);
  await tab.sees(/zoe {name: "Zoë"} error=Timeout at .* hex 0000002a Hex00 ff .* zoe tombstone .* 0:3 tombstone .* empty key empty/);
  await tab.follow('0:0');
  await tab.sees(/error Timeout at (frame ){140}the end none null blank empty .* Sent 2020-02-03 05:05:06\.007/, tab.detail);
  assert.doesNotMatch(await tab.page.locator('main').innerText(), /galgo\./);
  await tab.follow('Find messages with this key');
  await tab.seesRows(['0:2', '0:0']);
  for (const [mode, text, row] of [
    ['Key', '0000002a', '0:1'],
    ['Text', 'zoË', '0:0'],
  ]) {
    await tab.field('Search in').selectOption(mode);
    await tab.field('Search for').fill(text);
    await tab.press('Enter');
    await tab.seesRows([row]);
  }
});

test('copies and an export that is imported are unchanged', async (t) => {
  const [topic, copies, imported] = [await node.topic('odd', 'source'), await node.topic('odd', 'copies'), await node.topic('odd', 'imported')];
  const byCommand = await node.topic('odd', 'by-command');
  await topic.send(odd);
  const tab = await visit(t, '#/topics');
  for (const offset of odd.keys()) {
    await tab.go(`${topic.address}?from=start&message=0-${offset}`);
    await tab.click('Send a copy…');
    await tab.field('To topic').fill('odd.copies');
    await tab.commands();
    await tab.click('Send');
    await tab.sees(`Stored in odd.copies, partition 0, at offset ${offset}`);
  }
  assert.deepEqual(await stored(copies), await stored(topic));

  await tab.click('Export');
  await node.shell(`${(await tab.commands())[0]} > by-command.jsonl`);
  await node.galgo('topic', 'import', 'odd.by-command', 'by-command.jsonl');
  assert.deepEqual(await stored(byCommand), await stored(topic));
  writeFileSync(join(node.directory, 'export.jsonl'), await tab.downloaded('Save'));
  await node.galgo('topic', 'import', 'odd.imported', 'export.jsonl');
  assert.deepEqual(await stored(imported), await stored(topic));
  assert.deepEqual((await stored(imported, ['sent_at']))[0], (await stored(topic, ['sent_at']))[0]);
});
