// Every page under each role that people have. TEST_SCREENSHOTS names a directory for pictures of them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { range, startCluster } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

const orders = await node.topic('shop', 'orders');
await node.topic('web', 'clicks');
await orders.send(range(5, (i) => ({ json: { customer: `secret-${i}` } })));
await orders.group('billing');
await node.galgo('work', 'shop.orders', '--queue', 'mail', '-n', '2', '--', 'sh', '-c', 'exit 65');
await node.ask('POST', '/v1/subjects/shop.orders-value/versions', { type: 'JSON', schema: '{"title": "order"}' });
await node.galgo('user', 'create', 'app', 'secret', '-s', 'web:read_stream');
await node.galgo('user', 'grant', 'app', 'consumer', 'shop.orders', '--group', 'billing');

const queue = '#/topics/shop.orders/queues/mail';

/** These are about the topics of the shop. Each has a text that the page must show. */
const shopPages = {
  stream: ['#/streams/shop', 'shop.orders'],
  topics: ['#/topics', 'shop.orders'],
  message: [`${orders.address}?message=0-0`, '5 messages'],
  'topic-groups': [`${orders.address}/groups`, 'billing'],
  'topic-schema': [`${orders.address}/schema`, /"order".*Register…/],
  details: [`${orders.address}/details`, 'Partitions'],
  groups: ['#/groups', 'billing'],
  group: ['#/groups/billing', 'Lag 5'],
  queues: ['#/queues', 'mail shop.orders'],
  'dead-letters': [queue, 'Dead 2'],
  jobs: [`${queue}?state=ready`, 'Ready 3'],
  schemas: ['#/schemas', 'shop.orders-value'],
  subject: ['#/schemas/shop.orders-value', /Compatibility….*"order".*Delete version…/],
};

const clusterPages = {
  overview: ['#/', 'Overview'],
  streams: ['#/streams', 'shop'],
  clients: ['#/clients', 'Clients'],
  backups: ['#/backups', 'Backups'],
  mirrors: ['#/mirrors', 'Mirrors'],
  users: ['#/users', 'Users'],
  acls: ['#/acls', 'ACLs'],
  audit: ['#/audit', 'Audit records'],
  settings: ['#/settings', 'Settings'],
};

const pages = { ...shopPages, ...clusterPages, user: ['#/users/app', 'consumer topic shop.orders group billing'] };

// By the console's convention, a button that asks for a change ends with an ellipsis or begins with New.
const isChange = ({ text }) => /…$|^New /.test(text);

/** Visits pages, and returns the changes that they offer and lock, and the pages that withhold something. No request may be refused. */
async function survey(tab, user, chosen) {
  const found = { offered: [], locked: [], withheld: [], secrets: [] };
  const watch = (response) => response.status() >= 400 && tab.faults.push(`${response.status()} from ${response.url()}`);
  tab.page.on('response', watch);
  for (const [name, [address, text]] of Object.entries(chosen)) {
    await tab.go(address);
    const main = tab.page.locator('main');
    await tab.sees(text, main);
    await tab.settled();
    if (process.env.TEST_SCREENSHOTS) await tab.page.screenshot({ path: join(process.env.TEST_SCREENSHOTS, `${user}-${name}.png`) });
    assert.deepEqual(await main.getByRole('alert').allInnerTexts(), [], name);
    const describe = (all) =>
      all.map((button) => ({ text: button.textContent.trim(), title: button.title, isLocked: button.ariaDisabled === 'true' }));
    for (const button of (await main.locator('button').evaluateAll(describe)).filter(isChange)) {
      if (button.isLocked) assert.match(button.title, /^This needs the role (producer|consumer|admin) /);
      found[button.isLocked ? 'locked' : 'offered'].push(`${name}: ${button.text}`);
    }
    const shown = await main.innerText();
    if (shown.includes('You may not')) found.withheld.push(name);
    if (shown.includes('secret-')) found.secrets.push(name);
  }
  tab.page.off('response', watch);
  return found;
}

async function signIn(t, user, ...role) {
  await node.galgo('user', 'create', user, 'secret');
  await node.galgo('user', 'grant', user, ...role);
  return visit(t, '#/topics', { user, password: 'secret' });
}

const withMessages = ['message', 'dead-letters', 'jobs'];

// The page of a user withholds its tokens from all but admins.
const readers = [
  ['viewer', ['viewer'], ['user'], withMessages],
  ['shop-viewer', ['viewer', 'shop.*'], ['audit', 'user'], withMessages],
  ['monitor', ['monitor'], [...withMessages, 'audit', 'user'], []],
];

for (const [user, role, withheld, secrets] of readers) {
  test(`a ${role.join(' of ')} uses every page, and is offered no change`, async (t) => {
    const tab = await signIn(t, user, ...role);
    const { locked, ...found } = await survey(tab, user, pages);
    assert.deepEqual(found, { offered: [], withheld, secrets });
    assert.ok(locked.includes('dead-letters: Pause…'));
    await tab.go('#/groups/billing');
    await tab.button('Delete the group').press('Enter');
    await tab.sees('This needs the role admin on this topic, with this group');
  });
}

test('a viewer sees all nodes of a cluster, and cannot make one step down', async (t) => {
  const nodes = await startCluster();
  t.after(() => Promise.all(nodes.map((one) => one.kill())));
  await nodes[0].galgo('user', 'create', 'viewer', 'secret');
  await nodes[0].galgo('user', 'grant', 'viewer', 'viewer');
  const tab = await visit(t, '#/topics', { at: nodes[1], user: 'viewer', password: 'secret' });
  const { clients, audit } = clusterPages;
  const { offered, locked, withheld } = await survey(tab, 'cluster-viewer', { overview: ['#/', 'node-c'], clients, audit });
  assert.deepEqual([offered, withheld], [[], []]);
  assert.ok(locked.includes('overview: Step down…'));
});

test('an admin is offered all that root is', async (t) => {
  const tab = await signIn(t, 'admin', 'admin');
  const root = await survey(await visit(t, '#/topics'), 'root', pages);
  assert.deepEqual([root.locked, root.withheld], [[], []]);
  assert.deepEqual(await survey(tab, 'admin', pages), root);
});

test('a producer and a consumer are offered what their roles allow', async (t) => {
  const tab = await signIn(t, 'service', 'producer', 'shop.*');
  await node.galgo('user', 'grant', 'service', 'consumer', 'shop.orders', '--group', 'billing');
  const { stream, topics, details, group, subject } = shopPages;
  const { offered } = await survey(tab, 'service', { stream, topics, groups: shopPages['topic-groups'], details, group, subject });
  const changes = [
    'stream: New topic',
    'topics: New topic',
    'groups: Send…',
    'groups: New group',
    'details: Send…',
    'group: Move…',
    'subject: Register…',
  ];
  assert.deepEqual(offered, changes);
});

test('an admin of a prefix changes everything in it, and nothing of the cluster', async (t) => {
  const tab = await signIn(t, 'shop-admin', 'admin', 'shop.*', '--group', '*');
  const { locked, withheld } = await survey(tab, 'shop-admin', shopPages);
  assert.deepEqual([locked, withheld], [[], []]);
  assert.deepEqual((await survey(tab, 'shop-admin', clusterPages)).offered, []);

  const act = async (address, button, verb, name, outcome) => {
    await tab.go(address);
    await tab.click(button);
    if (name) await tab.confirm(name);
    await tab.click(verb);
    await tab.sees(outcome);
  };
  await act(queue, 'Retry all…', 'Retry', undefined, 'Retrying 2 dead letters');
  await act(queue, 'Pause…', 'Pause', undefined, 'The queue is paused');
  await act('#/groups/billing', 'Move…', 'Move group', 'billing', 'The group is moved');
  await act('#/groups/billing', 'Delete the group', 'Delete group', 'billing', 'The group billing is deleted');
  await act('#/schemas/shop.orders-value', 'Delete…', 'Delete', 'shop.orders-value', 'Deleted 1 version');
  await act(`${orders.address}/details`, 'Purge…', 'Purge topic', 'orders', 'The topic orders is purged');
  await act('#/streams/shop', 'Delete…', 'Delete stream', 'shop', 'The stream shop is deleted');
  await tab.go('#/topics');
  await tab.click('New topic');
  await tab.field('Name').fill('shop.refunds');
  await tab.click('Create');
  await tab.sees('shop.refunds 0 messages');
});
