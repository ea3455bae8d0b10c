import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, range, startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

test('a new server leads to a first topic; purging and deleting name the loss and want the name', async (t) => {
  const tab = await visit(t, 'ui');
  await tab.follow('begin with a stream');
  await tab.click('New stream');
  await tab.field('Name').fill('first');
  await tab.click('Create');
  await tab.click('New topic');
  await tab.field('Keep messages for').fill('7 days');
  await tab.field('Keep at most').fill('10 GiB');
  await tab.field('Compaction').selectOption('true');
  await tab.field('Name').fill('by-command');
  await node.shell((await tab.commands())[0]);
  await tab.click('Create');
  await tab.sees(/another name/, tab.dialog);
  await tab.field('Name').fill('events');
  await tab.click('Create');
  await tab.follow('Details');
  const get = (name) => node.ask('GET', `/v1/streams/first/topics/${name}`);
  assert.deepEqual((await get('events')).options, (await get('by-command')).options);
  assert.equal((await get('events')).options.compaction, 'true');

  await tab.click('Purge…');
  await node.galgo('message', 'send', 'first', 'events', 'a', 'b');
  await tab.sees('You lose 2 messages');
  await tab.confirm('event');
  assert.ok(await tab.button('Purge topic').isDisabled());
  await tab.confirm('events');
  await tab.click('Purge topic');
  await tab.sees('0 messages ·');
  await tab.click('Delete…');
  await tab.confirm('events');
  await tab.click('Delete topic');
  await tab.seesRows(['first.by-command']);
  await tab.go('#/streams/first/topics/events');
  await tab.sees('topic "events" does not exist');
});

test('a group shows lag, members and a curve, and is moved after a preview', async (t) => {
  const topic = await node.topic('s', 'work');
  const send = (length) => topic.send(range(length, () => ({ text: 'x'.repeat(1000) })));
  const lag = async () => (await topic.ask('GET', '/groups/workers')).lag;
  await send(1000);
  await topic.group('workers');
  const leave = await topic.join('workers');
  t.after(leave);
  const tab = await visit(t, '#/');
  await tab.follow('workers');
  await tab.sees(/Lag 1,000 messages to read Oldest unread \d+ s .* Members 1 .* From 1,000 to 1,000 in \d.* 127\.0\.0\.1:\d+/);
  await send(200);
  await tab.sees('From 1,000 to 1,200');

  await tab.click('Move…');
  await tab.field('Move to').selectOption('An offset');
  await tab.field('Offset').fill('700');
  await tab.confirm('workers');
  await tab.sees(/skips 700.*0 → 700.*has 1 member/);
  assert.ok(await tab.button('Move group').isDisabled());
  leave();
  await tab.button('Move group').click({ trial: true });
  assert.equal(await lag(), 1200);
  await tab.click('Move group');
  await tab.sees('Lag 500');

  await tab.click('Move…');
  await tab.sees('reads 700 messages again');
  for (const [target, left] of [
    ['A time', 1200],
    ['The end', 0],
    ['The start', 1200],
  ]) {
    await tab.field('Move to').selectOption(target);
    await node.shell((await tab.commands())[0]);
    assert.equal(await lag(), left);
  }
});

test('buttons follow rights, and a missing right is explained and signs nobody out', async (t) => {
  const topic = await node.topic('rights', 'open');
  const closed = await node.topic('rights', 'closed');
  await topic.send([{ text: 'hello' }]);
  const { stream_id, id } = await topic.ask('GET');
  const rights = (list) => ['-s', `${stream_id}#${id}:${list}`];
  await node.galgo('user', 'create', 'reader', 'secret', ...rights('read_topic,poll_messages'));
  const tab = await visit(t, '#/', { user: 'reader', password: 'secret' });
  await tab.sees('the role monitor');
  await tab.seesRows(['rights.open']);
  await tab.go(closed.address);
  await tab.sees(/lacks the permission.*galgo user grant/);
  await tab.go(`${topic.address}/details`);
  assert.ok(await tab.button('Delete…').isDisabled());
  await tab.follow('Messages');
  await tab.sees('hello');
  await tab.button('Send…').press('Enter');
  await tab.sees('the role producer on this topic');

  await node.galgo('user', 'permissions', 'reader', ...rights('read_topic,poll_messages,send_messages'));
  await tab.click('Send…');
  await node.galgo('user', 'permissions', 'reader', ...rights('read_topic,poll_messages'));
  await tab.click('Send');
  await tab.sees('lacks the permission', tab.dialog);
  await node.galgo('user', 'delete', 'reader');
  await tab.sees('You were signed out');
});

test('a login is renewed, ends at the server with Sign out, and can come from an access token', async (t) => {
  const at = await startServer('http.jwt.access_token_expiry = "8s"\nhttp.jwt.clock_skew = "5m"');
  t.after(() => at.kill());
  const tab = await visit(t, '#/', { at });
  const renewed = async () => (await tab.page.waitForRequest(/refresh-token/)).postDataJSON().token;
  const token = await renewed();
  assert.notEqual(await renewed(), token);
  await tab.click('Sign out');
  const headers = { Authorization: `Bearer ${token}` };
  await eventually(async () => assert.equal((await fetch(`${at.url}/v1/me`, { headers })).status, 401));

  await tab.click('Use an access token');
  await tab.field('Access token').fill('wrong');
  await tab.click('Sign in');
  await tab.sees('The access token is unknown');
  await tab.field('Access token').fill(` ${at.token} `);
  await tab.click('Sign in');
  await tab.sees('Nodes');
});
