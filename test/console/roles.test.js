// Granting and revoking roles.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suite } from './support/suite.js';

const { node, visit } = await suite();
await node.topic('shop', 'orders');

const rolesOf = async (name) => (await node.ask('GET', `/v1/users/${name}`)).roles ?? [];
const untick = (tab, name) => tab.dialog.getByRole('checkbox', { name, exact: true }).uncheck();

async function fillRole(tab, role, fields) {
  await tab.field('Role').selectOption(role);
  for (const [name, value] of Object.entries(fields)) await tab.field(name).fill(value);
}

test('a user is created with a role, and is not created twice if only the role is refused', async (t) => {
  const tab = await visit(t, '#/users');
  await tab.click('New user');
  await tab.field('Name').fill('mailer');
  await fillRole(tab, 'admin', {});
  await tab.click('Create');
  await tab.sees('Name a topic', tab.dialog.getByRole('alert'));
  await fillRole(tab, 'worker', { Topic: 'shop.signups' });
  await tab.click('Create');
  await tab.sees(/Only the user is created.*needs the name of a queue/, tab.dialog);
  await tab.field('Queues').fill('mail');
  await tab.click('Grant');
  await tab.sees('worker topic shop.signups queue mail');

  await tab.follow('Users');
  await tab.sees('mailer worker for topic shop.signups, queue mail');
  await tab.click('New user');
  await tab.field('Name').fill('prometheus');
  await fillRole(tab, 'monitor', { Topic: '*' });
  await node.shell((await tab.commands())[0]);
  assert.deepEqual(await rolesOf('prometheus'), [{ role: 'monitor', topics: ['*'] }]);
  await tab.field('Name').fill('reports');
  await fillRole(tab, 'consumer', { Topic: 'shop.*' });
  await tab.click('Create');
  await tab.sees('The user can use no consumer group', tab.page.locator('main'));
});

test('roles are granted and revoked name by name, also by the commands that are shown', async (t) => {
  await node.galgo('user', 'create', 'app', 'secret');
  const tab = await visit(t, '#/users/app');
  await tab.click('Grant…');
  await fillRole(tab, 'consumer', { Topic: 'shop.*.eu', Groups: 'billing, <b>reports-*' });
  await tab.click('Grant');
  await tab.sees('has a * before its end', tab.dialog);
  await tab.field('Topic').fill('shop.orders');
  await tab.click('Grant');
  await tab.sees('consumer topic shop.orders group billing group <b>reports-*');

  await tab.click('Grant…');
  await fillRole(tab, 'consumer', { Topic: 'web.clicks', Groups: 'not-for-producers' });
  await fillRole(tab, 'producer', { Topic: 'shop.*', 'Transactional ids': 'app-*' });
  await node.shell((await tab.commands())[0]);
  await tab.click('Grant');
  await tab.sees('Nothing is changed');
  await tab.sees('producer topic shop.* transactional id app-*');

  await tab.click('Revoke the role consumer');
  for (const name of ['topic shop.orders', 'group billing', 'group <b>reports-*']) await untick(tab, name);
  assert.ok(await tab.button('Revoke').isDisabled());
  await tab.field('group <b>reports-*').check();
  await tab.click('Revoke');
  await tab.sees('The role is revoked');
  assert.deepEqual((await rolesOf('app'))[1], { role: 'consumer', topics: ['shop.orders'], groups: ['billing'] });

  await node.galgo('user', 'grant', 'app', 'consumer', 'web.clicks');
  await tab.sees('topic web.clicks');
  await tab.click('Revoke the role consumer');
  await node.shell((await tab.commands())[0]);
  await tab.press('Escape');
  await node.galgo('user', 'grant', 'app', 'send_messages');
  await tab.click('Revoke the role producer');
  await tab.click('Revoke');
  await tab.sees('Write on the topic shop.* is still allowed', tab.page.locator('main'));
  assert.deepEqual(await rolesOf('app'), []);
});

test("Iggy's permissions are removed, and the page says what access remains", async (t) => {
  await node.galgo('user', 'create', 'old', 'secret', '-s', 'shop:read_stream', '-s', 'shop.orders:poll_messages,send_messages');
  const grants = async () => (await node.ask('GET', '/v1/users/old')).grants.map((grant) => grant.rights.join());
  const tab = await visit(t, '#/users');
  await tab.sees('old read_stream on stream shop poll_messages, send_messages on topic shop.orders');
  await tab.follow('old');
  await tab.click('Remove those on topic shop.orders');
  await untick(tab, 'send_messages');
  await tab.click('Remove');
  await tab.sees('The user still has read_stream on stream shop', tab.page.locator('main'));
  assert.deepEqual(await grants(), ['read_stream', 'send_messages']);
  await tab.click('Remove those on stream shop');
  await node.shell((await tab.commands())[0]);
  await tab.press('Escape');
  await tab.click('Remove those on topic shop.orders');
  await tab.click('Remove');
  await tab.sees('None. The user can sign in');
  assert.doesNotMatch(await tab.page.locator('main').innerText(), /still has/);
});
