import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

test('topics are sorted by size and rate, found by their full name, and show their retention', async (t) => {
  const busy = await node.topic('sorted', 'busy');
  const large = await node.topic('sorted', 'large', 1, { message_expiry: '7 days', 'keep.unread': 'true' });
  await node.topic('sorted', 'idle');
  await large.send([{ text: 'x'.repeat(500_000) }]);
  const tab = await visit(t, '#/streams/sorted');
  await tab.sees('sorted.large 7 d, keeps unread');
  await tab.follow('Size');
  await tab.seesRows(['sorted.large', 'sorted.busy', 'sorted.idle']);
  await tab.follow('Rate');
  await busy.send(range(1000, () => ({ text: 'x' })));
  await tab.sees(/Rate sorted\.busy unlimited 1 0 1,000 \S+ KiB [1-9][\d,]* \/ s/);
  await tab.field('Filter topics').fill('sorted.id');
  await tab.seesRows(['sorted.idle']);
});

test('retention is changed and partitions are added, also by the commands that are shown', async (t) => {
  const topic = await node.topic('shop', 'orders', 2);
  const tab = await visit(t, `${topic.address}/details`);
  await tab.sees(/Primary .* 0 \S+ 0 0 0/);
  await tab.click('Change…');
  assert.ok(await tab.button('Save').isDisabled());
  await tab.field('Keep messages for').fill('3 days');
  await node.shell((await tab.commands())[0]);
  await tab.sees('retention: 3 d');
  await tab.field('Keep messages for').fill('soon');
  await tab.click('Save');
  await tab.sees('retention.ms', tab.dialog.getByRole('alert'));
  await tab.field('Keep messages for').fill('2 hours');
  await tab.field('Keep at most').fill('10 GiB');
  await tab.field('Keep unread messages').check();
  await tab.click('Save');
  await tab.sees('retention: 2 h or 10 GiB, keeps unread');
  await tab.sees('retention.ms 2 hours (keeps unread messages) max_topic_size 10 GiB (of the whole topic; keeps unread messages)');

  await tab.click('Add partitions…');
  await tab.field('Partitions to add').fill('2');
  for (const line of await tab.commands()) await node.shell(line);
  await tab.click('Add');
  await tab.sees('8 partitions');
});

test("Kafka's configs are set and removed, also by the commands that are shown", async (t) => {
  const topic = await node.topic('configured', 'orders');
  const configs = async () =>
    (await node.ask('GET', '/v1/topics/configured.orders')).kafka_configs?.map(({ name, value }) => `${name}=${value}`) ?? [];
  const tab = await visit(t, `${topic.address}/details`);
  await tab.click('Change…');
  await tab.dialog.getByText('More settings').click();
  await tab.field('max.message.bytes').fill('huge');
  await tab.click('Save');
  await tab.sees('max.message.bytes', tab.dialog.getByRole('alert'));
  await tab.field('max.message.bytes').fill('2 MiB');
  await tab.click('Save');
  await tab.sees('max.message.bytes 2 MiB');
  assert.deepEqual(await configs(), ['max.message.bytes=2097152']);

  await tab.click('Change…');
  await tab.dialog.getByText('More settings').click();
  await tab.field('max.message.bytes').fill('');
  await tab.field('Keep messages for').fill('1 hour');
  await node.shell((await tab.commands())[0]);
  assert.deepEqual(await configs(), ['retention.ms=3600000']);
});

test('options and configs change together, and a protected topic is marked', async (t) => {
  await node.ask('POST', '/v1/streams', { name: 'marked' });
  await node.ask('POST', '/v1/streams/marked/topics', { name: 'DLT', options: { compaction: 'true' } });
  const tab = await visit(t, '#/streams/marked/topics/DLT/details');
  await tab.click('Change…');
  await tab.field('Keep messages for').fill('1 day');
  await tab.dialog.getByText('More settings').click();
  await tab.field('Protected').check();
  await tab.field('compression.type').fill('lz4');
  const lines = await tab.commands();
  await tab.click('Save');
  await tab.sees('marked.DLT protected', tab.page.locator('h1'));
  await tab.sees(/retention.ms 1 day .* cleanup.policy compact,delete .* compression.type lz4/);
  for (const line of lines) await node.shell(line);
  await tab.go('#/streams/marked');
  await tab.sees('marked.DLT protected 1 d, compacted');
});

test('a copy of a message goes to another topic', async (t) => {
  const dead = await node.topic('copies', 'dead', 3);
  const retry = await node.topic('copies', 'retry');
  await dead.send([{ text: 'again', key: 'zoe', partition: 2, headers: [{ key: 'n', value: '1' }] }]);
  const tab = await visit(t, `${dead.address}?message=2-0`);
  await tab.click('Send a copy…');
  await tab.field('To topic').fill('copies.retr');
  await tab.click('Send');
  await tab.sees('There is no topic "copies.retr"');
  await tab.field('To topic').fill('copies.retry');
  await node.shell((await tab.commands())[0]);
  await tab.click('Send');
  await tab.sees('Stored in copies.retry, partition 0, at offset 1');
  const copies = (await retry.ask('GET', '/messages')).messages.map((m) => [m.text, m.key, m.headers[0].value].join());
  assert.deepEqual(copies, ['again,zoe,1', 'again,zoe,1']);
});

test('on a phone names are whole, also those of the topics of a group', async (t) => {
  const names = ['customer-orders-europe-west', 'customer-orders-europe-north'];
  for (const name of names) {
    const topic = await node.topic('narrow', name);
    await topic.send([{ text: 'unread' }]);
    await topic.group('invoice-writer-for-accounting');
  }
  const tab = await visit(t, '#/');
  await tab.page.setViewportSize({ width: 390, height: 800 });
  for (const address of ['#/', '#/topics', '#/groups']) {
    await tab.go(address);
    for (const name of names) await tab.sees(name);
    const cut = (cells) => cells.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent);
    assert.deepEqual(await tab.page.locator('td').evaluateAll(cut), []);
  }
});

test('the values of settings have room on a phone, and all sections fit a small laptop', async (t) => {
  const topic = await node.topic('roomy', 'orders');
  const tab = await visit(t, `${topic.address}/details`);
  await tab.sees('message.timestamp.after.max.ms');
  await tab.page.setViewportSize({ width: 390, height: 800 });
  const width = async (part) => (await tab.page.locator(`.facts ${part}`).first().boundingBox()).width;
  assert.ok((await width('dd')) > (await width('dt')));
  await tab.page.setViewportSize({ width: 1100, height: 800 });
  assert.equal(await tab.page.locator('.sections').evaluate((nav) => nav.scrollWidth - nav.clientWidth), 0);
});

test('all lag is one calm line with links', async (t) => {
  const topic = await node.topic('lag', 'work');
  await topic.group('slow');
  const tab = await visit(t, '#/topics');
  // The server reports lag only after five minutes.
  const topics = [{ stream: 'lag', name: 'work', full_name: 'lag.work' }];
  const problems = ['slow', 'b', 'c', 'd'].map((group) => ({ severity: 'warning', code: 'group_behind', reason: '', next: '', group, topics }));
  await tab.page.route(/v1\/overview/, async (route) => route.fulfill({ json: { ...(await node.ask('GET', '/v1/overview')), problems } }));
  await tab.go('#/');
  await tab.sees(/All is well.* More than 5 minutes behind: slow, b, c and others/);
  assert.equal(await tab.page.locator('.notice.warning, .notice.critical').count(), 0);
  await tab.follow('slow');
  await tab.sees('Consumer group');
  await tab.page.unrouteAll({ behavior: 'wait' });
});

test('Topics creates a topic by its full name, and sorts by the names shown', async (t) => {
  const tab = await visit(t, '#/topics');
  for (const name of ['word-named', 'new.named', 'a-named']) {
    await tab.click('New topic');
    await tab.field('Keep messages for').fill('7 days');
    await tab.field('Name').fill(name);
    if (name === 'a-named') await node.shell((await tab.commands())[0]).then(() => tab.press('Escape'));
    else await tab.click('Create').then(() => tab.sees(`${name} 0 messages`));
    const { options, kafka_configs } = await node.ask('GET', `/v1/topics/${name}`);
    assert.deepEqual(
      kafka_configs.map((config) => config.name),
      ['retention.ms'],
    );
    assert.deepEqual([options.key_hash, options.message_expiry], ['kafka', '7d']);
    await tab.go('#/topics?q=named');
  }
  const sorted = ['a-named', 'new.named', 'word-named'];
  await tab.seesRows(sorted);
  let page = { cursor: '' };
  for (const name of sorted) {
    page = await node.ask('GET', `/v1/topics?q=named&sort=full_name&limit=1&cursor=${page.cursor}`);
    assert.equal(page.topics[0].full_name, name);
  }
  assert.equal(page.cursor, undefined);
});
