import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encode } from '@msgpack/msgpack';
import { Tab } from './support/browser.js';
import { eventually, range, startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

const base64 = (bytes) => ({ base64: Buffer.from(bytes).toString('base64') });
const numbered = (length) => range(length, (n) => ({ json: { n } }));
const down = (from, length) => range(length, (i) => `0:${from - i}`);

test('a message is readable in its row, whole on one click, and has an address', async (t) => {
  const topic = await node.topic('s', 'formats');
  const json = `{"id":18446744073709551615, "pad":"${'x'.repeat(5000)}","last":1.10}`;
  const huge = 'word '.repeat(250_000);
  await topic.send([
    { text: json, headers: [{ key: 'seq', type: 'uint64', value: '18446744073709551613' }] },
    { text: 'plain ñ' },
    base64(encode({ big: 2n ** 63n + 1n }, { useBigInt64: true })),
    base64([0, 255, 65]),
    { text: '' },
    { text: huge },
  ]);
  const tab = await visit(t, topic.address);
  for (const row of [
    '{id: 18446744073709551615,',
    'seq=18446744073709551613',
    'plain ñ',
    'MessagePack{big: 9223372036854775809}',
    'Hex00 ff 41',
    'empty',
  ]) {
    await tab.sees(row);
  }
  await tab.page.locator('.content').last().click();
  await tab.sees(/"id": 18446744073709551615,.*"last": 1\.10 .*seq 18446744073709551613 uint64/, tab.detail);
  await tab.click('Copy the payload');
  assert.equal(await tab.clipboard(), json);

  await tab.click('Copy its address');
  const link = await tab.clipboard();
  const other = new Tab(await tab.page.context().newPage(), node);
  await other.page.goto(link);
  await other.sees('"last": 1.10', other.detail);
  await other.page.close();

  await tab.follow('0:5');
  await tab.sees('the first 1.0 MiB of 1.2 MiB');
  assert.ok((await tab.downloaded('Download the payload')) === huge);
});

test('messages are found by text, field, header, offset and time, and hits are exported', async (t) => {
  const topic = await node.topic('s', 'search');
  await topic.send(range(3000, (n) => ({ json: { user: { id: n % 1000 } }, headers: [{ key: 'n', value: `v${n}` }] })));
  await topic.send([{ text: `{"pad":"${'x'.repeat(900)} a Needle (1)","big":18446744073709551615}` }]);
  const tab = await visit(t, topic.address);
  const search = async (menu, option, field, text) => {
    await tab.field(menu).selectOption(option);
    await tab.field(field).fill(text);
    await tab.press('Enter');
  };
  await tab.click('Show more');
  await tab.seesRows(down(3000, 100));

  await search('Search in', 'Text', 'Search for', 'needle (');
  await tab.sees('1 hit in 3,001 of 3,001 messages');
  await tab.sees('Needle (', tab.page.locator('mark'));
  await tab.click('Export');
  assert.match(await tab.downloaded('Save'), /^[^\n]*"big":18446744073709551615[^\n]*\n$/);

  await search('Search in', 'JSON field', 'Search for', 'user.id');
  await tab.sees('want PATH=VALUE');
  await search('Search in', 'JSON field', 'Search for', 'user.id = 7');
  await tab.seesRows(['0:2007', '0:1007', '0:7']);
  await search('Start', 'From an offset', 'Offset', '1,000');
  await tab.seesRows(['0:1007', '0:2007']);
  await search('Search in', 'Header', 'Search for', 'n=v1234');
  await tab.seesRows(['0:1234']);
  await tab.page.goBack();
  await tab.page.reload();
  await tab.seesRows(['0:1007', '0:2007']);
  assert.equal(await tab.field('Search for').inputValue(), 'user.id = 7');

  await tab.field('Search for').fill('');
  await search('Start', 'From a time', 'Time', (await topic.ask('GET', '/partitions/0/messages/3000')).sent_at);
  await tab.seesRows(['0:3000']);
});

test('a search says how far it is, stops, and goes on there', async (t) => {
  const topic = await node.topic('s', 'long');
  await topic.send(range(9000, (n) => ({ text: n % 4000 ? 'hay' : 'needle' })));
  await topic.send(range(3000, () => ({ text: 'hay' })));
  const tab = await visit(t, '#/topics');
  // The server would be done in one piece: the first one is made short, and the second never arrives.
  await tab.page.route(
    /contains=/,
    (route, request) => request.url().includes('cursor=') || route.continue({ url: request.url().replace('limit=50', 'limit=1') }),
  );
  await tab.page.goto(`${node.url}/${topic.address}?contains=needle&from=start`);
  await tab.sees(/1 hit in [\d,]+ of 12,000/);
  await Promise.all([tab.page.waitForEvent('requestfailed', (request) => request.url().includes('cursor=')), tab.click('Stop')]);
  await tab.page.unrouteAll();
  await tab.click('Search on');
  await tab.seesRows(['0:0', '0:4000', '0:8000']);
  await tab.sees('3 hits in 12,000 of 12,000');

  await tab.go(topic.address);
  await tab.click('Export');
  const lines = (await tab.downloaded('Save')).trimEnd().split('\n');
  assert.deepEqual(
    lines.map((line) => `0:${JSON.parse(line).offset}`),
    down(11_999, 12_000),
  );
});

test('the live view misses nothing over a pause, or says how much it left out', async (t) => {
  const topic = await node.topic('s', 'live');
  const tab = await visit(t, `${topic.address}?live=1`);
  await topic.send(numbered(3));
  await tab.seesRows(down(2, 3));
  await tab.click('Pause');
  await topic.send(numbered(120));
  await tab.sees('120 new');
  await tab.seesRows(down(2, 3));
  await tab.click('Follow');
  await tab.seesRows(down(122, 123));

  await topic.send(numbered(877));
  await tab.sees('500 messages left the list');
  await tab.seesRows(down(999, 500));
  await tab.click('Pause');
  await topic.send(numbered(1000));
  await tab.click('Skip to the newest');
  await tab.sees('You skipped about 950 messages');
  await tab.seesRows(down(1999, 50));

  await topic.ask('POST', '/purge');
  await topic.send([{ text: 'after the purge' }]);
  await tab.click('Follow');
  await tab.sees(/Partition 0 was purged.*after the purge/);
});

test('the live view of several partitions goes on after a crash of the server, with each hit once', async (t) => {
  const at = await startServer(`http.jwt.encoding_secret = "${'0123456789abcdef'.repeat(4)}"`);
  t.after(() => at.kill());
  const topic = await at.topic('s', 'crash', 7);
  const tab = await visit(t, `${topic.address}?live=1&contains=hit`, { at });
  const send = (partition) => topic.send(['hit', 'miss'].map((text) => ({ text, partition })));
  await send(0);
  await tab.seesRows(['0:0']);
  await at.kill();
  await tab.sees(/does not answer.* Pause 1 hit/);
  await at.start();
  for (const partition of [6, 0]) await send(partition);
  await tab.seesRows(['0:2', '6:0', '0:0']);
  await tab.sees('Pause live 3 hits');
  await topic.ask('POST', '/purge');
  await tab.sees(/was purged\. 2 more gaps/);
});

test('a test message and its copy are stored exactly, and once even if the answer is lost', async (t) => {
  const topic = await node.topic('s', 'send', 2);
  const tab = await visit(t, topic.address);
  await tab.click('Send…');
  await tab.field('Payload').fill('00 ff 0');
  await tab.field('Written as').selectOption('Hex');
  await tab.field('Partition').selectOption('1');
  await tab.click('Add a header');
  await tab.field('Header 1 key').fill('n');
  await tab.field('Header 1 type').selectOption('int64');
  await tab.field('Header 1 value').fill('-9007199254740993');
  await tab.click('Send');
  await tab.sees('Hex takes pairs');
  await tab.field('Payload').fill('00 ff 0d');
  await tab.page.route(/messages$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await tab.click('Send');
  await tab.sees('does not answer');
  await tab.click('Send');
  await tab.seesRows(['1:0']);

  await tab.click('Send a copy…');
  for (const line of await tab.commands()) await node.shell(line);
  await tab.click('Send');
  await tab.sees('Partition 1, offset 3');
  const { messages } = await topic.ask('GET', '/messages');
  assert.deepEqual(
    messages.map((m) => [m.base64, m.headers]),
    range(4, () => ['AP8N', [{ key: 'n', type: 'int64', value: '-9007199254740993' }]]),
  );
});

test('a key is shown, and a copy keeps it', async (t) => {
  const topic = await node.topic('s', 'keyed', 1);
  const tab = await visit(t, topic.address);
  await tab.click('Send…');
  await tab.field('Payload').fill('hello');
  await tab.field('Key').fill('zoe');
  await tab.click('Send');
  await tab.sees(/Key\s*zoe/i);
  await tab.click('Send a copy…');
  await tab.click('Send');
  await tab.sees('Partition 0, offset 1');
  const { messages } = await topic.ask('GET', '/messages');
  assert.equal(messages.map((m) => m.key).join(), 'zoe,zoe');
});

test('a tombstone is sent, shown and copied as one', async (t) => {
  const topic = await node.topic('s', 'deleted', 1, { compaction: 'true' });
  const tab = await visit(t, topic.address);
  await tab.click('Send…');
  await tab.field('Written as').selectOption('Tombstone');
  await tab.field('Key').fill('zoe');
  await tab.click('Send');
  await tab.sees('This is a tombstone');
  await tab.click('Send a copy…');
  for (const line of await tab.commands()) await node.shell(line);
  await tab.click('Send');
  await tab.sees('Partition 0, offset 3');
  const { messages } = await topic.ask('GET', '/messages');
  assert.deepEqual(
    messages.map((m) => [m.key, m.tombstone, m.headers]),
    range(4, () => ['zoe', true, undefined]),
  );
});

test('the commands of searches find what the page shows', async (t) => {
  const topic = await node.topic('s', 'commands', 2);
  await topic.send([{ json: { is: 'a needle' }, key: 'k', headers: [{ key: 'h', value: 'v' }], partition: 0 }]);
  const tab = await visit(t, '#/topics');
  const filters = ['contains=needle', 'field=is%3Da%20needle', 'header=h%3Dv', 'key=k'];
  for (const query of ['', ...filters, 'partition=0', 'partition=0&offset=0', 'partition=0&time=2020-01-01T00:00:00.000Z', 'live=1']) {
    await tab.go(`${topic.address}?${query}`);
    await tab.click('Command');
    const lines = await tab.commands();
    assert.equal(lines.length, 2);
    for (const line of lines) {
      const child = node.background(line);
      t.after(() => child.kill());
      await eventually(async () => {
        if (query === 'live=1') await topic.send([{ text: 'a needle' }]);
        assert.match(child.printed, /a needle/, line);
      });
    }
    await tab.press('Escape');
  }
});
