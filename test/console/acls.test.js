// The list of ACLs, and its dialogs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

test('ACLs are added, listed as text and removed, also by the commands that are shown', async (t) => {
  await node.galgo('user', 'create', 'app', 'secret');
  const mayRead = async () => (await node.ask('GET', '/v1/users/app/access?operation=read&resource=topic&name=shop.orders')).allowed;
  const tab = await visit(t, '#/users');
  await tab.follow('ACLs');
  await tab.click('New ACL');
  await tab.field('User').fill('app');
  await tab.field('Name').fill('shop.');
  await tab.field('Match').selectOption('A prefix');
  await tab.click('Add');
  await tab.sees('User:app allow Read on topic prefix shop.');
  assert.equal(await mayRead(), true);

  await tab.click('New ACL');
  await tab.field('User').fill("<b>o'x");
  await tab.field('Effect').selectOption('Deny');
  await tab.field('Resource').selectOption('Transactional id');
  await tab.field('Name').fill('*');
  await tab.field('Host').fill('10.0.0.0/99');
  await tab.click('Add');
  await tab.sees('want an IP address', tab.dialog);
  await tab.field('Host').fill('10.0.0.0/8');
  await node.shell((await tab.commands())[0]);
  await tab.press('Escape');
  await tab.sees("User:<b>o'x deny Write on transactional id * from 10.0.0.0/8 Warning: no user has this name yet");

  await tab.click('Remove Read on topic prefix shop. for User:app');
  await tab.click('Remove');
  await tab.sees('The ACL is removed');
  assert.equal(await mayRead(), false);
});

test('ACLs that are not enforced before an upgrade have a warning', async (t) => {
  const at = await startServer('cluster.level_max = 6');
  t.after(() => at.kill());
  await at.galgo('acl', 'add', 'app', 'read', '--topic', 'shop.orders');
  await at.galgo('acl', 'enforce', '--off');
  const tab = await visit(t, '#/users', { at });
  await tab.follow('ACLs');
  await tab.sees('ACLs allow more than they do in Kafka');
});
