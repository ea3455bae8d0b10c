// Numbers that are partial or hide something. The states that need a Kafka client are added to real responses.
import { test } from 'node:test';
import { range } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();
const topic = await node.topic('shop', 'orders');
await topic.send(range(15, (i) => ({ text: 'x', sent_at: `2025-01-${i + 10}T12:00:00Z` })));
await topic.group('billing');

const amend = (tab, pattern, change) =>
  tab.page.route(pattern, async (route) => {
    const json = await node.ask('GET', route.request().url().slice(node.url.length));
    change(json);
    await route.fulfill({ json });
  });

test('a topic explains hidden messages, and shows its hash and the replicas in sync', async (t) => {
  const tab = await visit(t, '#/');
  await amend(tab, /topics\/orders$/, (json) => {
    json.hidden = { readable_messages: 5, aborted_messages: 4, pending_messages: 6 };
    Object.assign(json.partitions[0], { replicas: ['node-a', 'node-b', 'node-c'], in_sync: ['node-a', 'node-c'] });
  });
  await tab.go(`${topic.address}/details`);
  await tab.sees(/shop.orders 5 messages .* hide 10 more messages .* Aborted: 4.* to end: 6.* 2 of 3 not node-b .* key_hash (iggy|kafka)/);
});

test('a lag that is a bound says so', async (t) => {
  const tab = await visit(t, '#/topics');
  await amend(tab, /consumer-groups\?/, (json) => Object.assign(json.groups[0], { lag: 0, lag_partial: true }));
  await amend(tab, /consumer-groups\/billing/, (json) => {
    json.lag_at_most = true;
    Object.assign(json.topics[0].partitions[0], { no_commit: true, lag_at_most: true });
  });
  await tab.go('#/');
  await tab.sees(/billing .* at least 0/);
  await tab.go('#/groups/billing');
  await tab.sees(/Lag at most 15 .* no commit 15 at most 15/);
});

test('a move to a time says when the clocks differ', async (t) => {
  const tab = await visit(t, '#/groups/billing');
  await tab.click('Move…');
  await tab.field('Move to').selectOption('A time');
  await tab.field('Time').fill('2025-01-12');
  await tab.sees(/0 → 2 .* clocks differ .* offset 0/, tab.dialog);
  await tab.field('Clock').selectOption('When stored');
  await tab.sees('0 → 0', tab.dialog);
  await node.shell((await tab.commands())[0]);
});
