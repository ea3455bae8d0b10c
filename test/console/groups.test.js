// Groups that read several topics.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

test('a group of two topics is one row, one page and one move', async (t) => {
  const orders = await node.topic('shop', 'orders', 2);
  const refunds = await node.topic('shop', 'refunds');
  await orders.send(range(30, (i) => ({ text: 'x', partition: i % 2 })));
  await refunds.send(range(12, () => ({ text: 'x' })));
  for (const group of ['zebra', 'billing']) await orders.group(group);
  for (const group of ['billing', 'archive']) await refunds.group(group);
  const lags = async () => (await node.ask('GET', '/v1/consumer-groups/billing')).topics.map((topic) => topic.lag);

  const tab = await visit(t, '#/');
  await tab.seesRows(['billing', 'zebra', 'archive']);
  await tab.follow('Groups');
  await tab.seesRows(['archive', 'billing', 'zebra']);
  await tab.sees(/billing shop\.orders, shop\.refunds none [^|]*?42/);
  await tab.follow('billing');
  await tab.sees(/2 topics.* Lag 42 .* shop\.orders lag 30 .* shop\.refunds lag 12/);
  await tab.click('Command');
  for (const line of await tab.commands()) assert.match(await node.shell(line), /shop\.refunds/);
  await tab.press('Escape');

  await tab.click('Move…');
  await tab.field('Move to').selectOption('The end');
  await tab.sees(/skips 42.* shop\.orders 0 .* shop\.orders 1 .* shop\.refunds 0/, tab.dialog);
  await tab.confirm('billing');
  await tab.click('Move group');
  await tab.sees('Lag 0 messages');

  await tab.click('Move…');
  await tab.field('Topic').selectOption('shop.orders');
  await tab.field('Partition').selectOption('1');
  await tab.sees('reads 15 messages again');
  await node.shell((await tab.commands())[0]);
  assert.deepEqual(await lags(), [15, 0]);
  await tab.field('Topic').selectOption('All topics');
  await node.shell((await tab.commands())[0]);
  assert.deepEqual(await lags(), [30, 12]);
  await tab.press('Escape');

  await tab.go('#/groups/billing');
  await tab.click('Delete the group in shop.refunds');
  await tab.confirm('billing');
  await tab.click('Delete group');
  await tab.sees(/1 topic .* Lag 30/);
  await tab.click('Delete the group');
  await tab.confirm('billing');
  await tab.click('Delete group');
  await tab.seesRows(['archive', 'zebra']);
});

test('a running group is not deleted, also if its member joins while the dialog is open', async (t) => {
  const topic = await node.topic('shop', 'live');
  await topic.send(range(1000, () => ({ text: 'x'.repeat(1000) })));
  await topic.group('live');
  const tab = await visit(t, '#/groups/live');
  const [path, empty] = ['**/topics/live/groups/live', await topic.ask('GET', '/groups/live')];
  await tab.page.route(path, (route) => (route.request().method() === 'GET' ? route.fulfill({ json: empty }) : route.continue()));
  await tab.click('Delete the group');
  await tab.confirm('live');
  t.after(await topic.join('live'));
  await tab.click('Delete group');
  await tab.sees('The group has members, so nothing is deleted Stop its consumers first', tab.dialog);
  await tab.press('Escape');

  await tab.page.unroute(path);
  await tab.click('Delete the group');
  await tab.confirm('live');
  await tab.sees('The group has 1 member, so it cannot be deleted', tab.dialog);
  assert.ok(await tab.button('Delete group').isDisabled());
});
