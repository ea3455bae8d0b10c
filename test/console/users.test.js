// Users, their passwords and tokens, clients and audit records.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, range, startCluster } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

const statusWith = async (Authorization) => (await fetch(`${node.url}/v1/me`, { headers: { Authorization } })).status;
const basic = (user, password) => `Basic ${btoa(`${user}:${password}`)}`;

test('a user is created with a password, which no command shows', async (t) => {
  const tab = await visit(t, '#/users');
  await tab.click('New user');
  await tab.field('Name').fill('app');
  await tab.field('Password').fill('first-secret');
  await tab.field('Password again').fill('first-secrte');
  await tab.click('Create');
  await tab.sees('The two passwords differ');
  await tab.field('Password again').fill('first-secret');
  assert.doesNotMatch((await tab.commands()).join(), /first-secret/);
  await tab.click('Create');
  await tab.sees('None. The user can sign in');
  assert.equal(await statusWith(basic('app', 'first-secret')), 200);
});

test('an administrator makes a token for a service, resets its password, and deactivates, renames and deletes it', async (t) => {
  await node.galgo('user', 'create', 'service', 'forgotten');
  const tab = await visit(t, '#/users/service');
  await tab.click('New token');
  await tab.field('Name').fill('by-command');
  await tab.field('Expires in').fill('30 days');
  await node.shell((await tab.commands())[0]);
  await tab.field('Name').fill('ci');
  await tab.click('Create');
  await tab.click('Copy the token');
  const token = `Bearer ${await tab.clipboard()}`;
  await tab.click('Done');
  await tab.sees(/by-command \d{4}-.* ci \d{4}-/);
  assert.equal((await (await fetch(`${node.url}/v1/me`, { headers: { Authorization: token } })).json()).name, 'service');

  await tab.click('Reset password…');
  for (const field of ['New password', 'New password again']) await tab.field(field).fill('remembered');
  assert.equal((await tab.commands())[0], 'galgo user reset-password service');
  await tab.click('Reset');
  await tab.sees('The password of service is changed');
  assert.deepEqual([await statusWith(basic('service', 'remembered')), await statusWith(token)], [200, 200]);

  await tab.click('Deactivate…');
  await tab.click('Deactivate');
  await tab.sees('This user is inactive');
  assert.equal(await statusWith(token), 401);
  await tab.click('Activate…');
  await node.shell((await tab.commands())[0]);
  await tab.press('Escape');
  assert.equal(await statusWith(token), 200);

  await tab.click('Delete the token by-command');
  await node.shell((await tab.commands())[0]);
  await tab.press('Escape');
  await tab.click('Delete the token ci');
  await tab.confirm('ci');
  await tab.click('Delete token');
  await tab.sees('None. A program signs in');
  assert.equal(await statusWith(token), 401);

  await tab.click('Rename…');
  await tab.field('Name').fill('1234');
  await tab.click('Rename');
  await tab.sees('Users / 1234');
  await tab.page.getByRole('button', { name: 'Command' }).first().click();
  for (const line of await tab.commands()) assert.match(await node.shell(line), /1234/);
  await tab.press('Escape');
  await tab.click('Delete…');
  await tab.confirm('1234');
  await tab.click('Delete user');
  await tab.sees('The user 1234 is deleted');
  await assert.rejects(node.ask('GET', '/v1/users/1234'), /404/);
});

test('the list, the dialog and the toast name the tokens that end with another', async (t) => {
  await node.galgo('user', 'create', 'rotating', 'secret');
  let by = basic('rotating', 'secret');
  for (const name of ['old', 'new', 'newest']) {
    const headers = { Authorization: by, 'Content-Type': 'application/json' };
    const made = await fetch(`${node.url}/v1/users/rotating/tokens`, { method: 'POST', headers, body: JSON.stringify({ name }) });
    by = `Bearer ${(await made.json()).token}`;
  }
  const tab = await visit(t, '#/users/rotating');
  await tab.sees(/new never old .*newest never new /);
  await tab.click('Delete the token old');
  await tab.sees('These tokens end with it: new, newest.');
  await tab.confirm('old');
  await tab.click('Delete token');
  await tab.sees('The token old is deleted, and with it new, newest.');
  await tab.sees('None. A program signs in');
});

test('a user without permissions manages its own password and tokens, and is told what the other pages need', async (t) => {
  await node.galgo('user', 'create', 'plain', 'secret');
  const tab = await visit(t, '#/clients', { user: 'plain', password: 'secret' });
  await tab.sees('the role monitor');
  await tab.follow('Audit');
  await tab.sees('the role viewer on all topics');
  await tab.follow('Users');
  await tab.seesRows(['plain']);
  await tab.page.locator('.bar').getByRole('link', { name: 'plain' }).click();
  assert.ok(await tab.button('Grant…').isDisabled());
  await tab.click('New token');
  await tab.field('Name').fill('mine');
  await tab.click('Create');
  await tab.click('Done');
  await tab.sees('mine never');
  await tab.click('Change password…');
  await tab.field('Current password').fill('wrong');
  for (const field of ['New password', 'New password again']) await tab.field(field).fill('another');
  await tab.click('Change');
  await tab.sees(/password/i, tab.dialog.getByRole('alert'));
  await tab.field('Current password').fill('secret');
  await tab.click('Change');
  await eventually(async () => assert.equal(await statusWith(basic('plain', 'another')), 200));
});

test('who lacks a permission of a user is told so, and gets no token or password for it', async (t) => {
  await node.galgo('user', 'create', 'helpdesk', 'secret', '-g', 'manage_users');
  await node.galgo('user', 'create', 'operator', 'secret', '-g', 'manage_servers');
  const tab = await visit(t, '#/users/operator', { user: 'helpdesk', password: 'secret' });
  assert.ok(await tab.button('Reset password…').isDisabled());
  await tab.button('New token').press('Enter');
  await tab.sees('This needs the role admin on all topics, because this user has manage_servers on everything');
  await tab.click('Remove those on everything');
  await tab.click('Remove');
  await tab.button('New token').click({ trial: true });
});

test('clients and audit records are those of all nodes, and a node that is missing is named', async (t) => {
  const nodes = await startCluster();
  t.after(() => Promise.all(nodes.map((one) => one.kill())));
  const topic = await nodes[1].topic('elsewhere', 'work');
  await topic.send(range(1000, () => ({ text: 'x'.repeat(1000) })));
  await topic.group('workers');
  const tab = await visit(t, '#/clients?q=workers', { at: nodes[0] });
  await tab.sees('No clients match');
  t.after(await topic.join('workers'));
  await tab.sees(/127\.0\.0\.1:\d+ Iggy iggy workers node-[abc]/);
  await tab.click('Command');
  for (const line of await tab.commands()) assert.match(await nodes[0].shell(line), /workers/);
  await tab.press('Escape');

  await tab.follow('Audit');
  await tab.field('Filter records').fill('elsewhere');
  await tab.sees(/Create stream .*elsewhere.* iggy 127\.0\.0\.1:\d+ node-b/);
  await tab.click('Command');
  for (const line of await tab.commands()) assert.match(await nodes[0].shell(line), /elsewhere/);
  await tab.press('Escape');
  await tab.sees('Complete since');
  await tab.field('By user').fill('nobody');
  await tab.click('Apply');
  await tab.sees('No records match');
  await tab.follow('Clients');
  await nodes[2].kill();
  await tab.sees('Node node-c does not respond');
});

test('the ACLs and quotas of a user are shown as text', async (t) => {
  await node.galgo('user', 'create', 'kafka-app', 'secret');
  const tab = await visit(t, '#/users');
  // Only Kafka's protocol sets quotas, and it is turned off here.
  const principal = { other_acls: ['Read on topic prefix "<b>shop."'], producer_byte_rate: 5000 };
  const user = { ...(await node.ask('GET', '/v1/users/kafka-app')), ...principal };
  await tab.page.route('**/v1/users/kafka-app*', (route) => route.fulfill({ json: user }));
  await tab.page.getByRole('link', { name: 'kafka-app' }).click();
  for (const text of [principal.other_acls[0], 'Send at most 4.9 KiB a second']) await tab.sees(text);
});
