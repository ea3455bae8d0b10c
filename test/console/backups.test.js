// Backups and restores.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range, startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { visit } = await suite();

test('a server without a store says how to get backups', async (t) => {
  const tab = await visit(t, '');
  await tab.sees('Last backup none');
  await tab.follow('Backups');
  await tab.sees('store.url is not set');
  assert.ok(await tab.button('Back up now…').isDisabled());
});

test('a backup is made and pinned, a restore is cancelled, and another one waits for its retention', async (t) => {
  const at = await startServer();
  t.after(() => at.kill());
  const restart = async (settings) => {
    await at.kill();
    await at.start(`store.url = "file://${at.directory}/backups"\nbackup.interval = "0"\n${settings}`);
  };
  await restart('');
  const topic = await at.topic('shop', 'orders', 1, { message_expiry: '7d' });
  for (const _ of range(6, String)) await topic.send(range(5, () => ({ text: 'x'.repeat(100_000) })));
  let tab = await visit(t, '#/backups', { at });
  await tab.click('Back up now…');
  assert.equal((await tab.commands())[0], 'galgo backup create');
  await tab.click('Back up');
  await tab.click('Pin…');
  assert.match((await tab.commands())[0], /^galgo backup pin \w+-\d+$/);
  await tab.click('Pin');
  await tab.sees('Unpin…');

  const restore = () => at.ask('POST', '/v1/restore', { stream: 'shop', as_stream: 'copy' });
  await restore();
  await tab.sees(/state done restores shop as copy/);
  await tab.follow('Topics');
  await tab.sees('retention paused');
  await tab.follow('Overview');
  await tab.sees(/Last backup .{1,12} ago/);
  await tab.follow('Backups');
  await tab.click('Resume retention…');
  await tab.confirm('resume');
  await tab.click('Resume');
  await tab.sees('Retention is resumed');
  assert.equal((await at.ask('GET', '/v1/restore')).retention_paused, 0);

  await at.ask('DELETE', '/v1/streams/copy');
  await restart('store.rate = "1 KiB"');
  await restore();
  tab = await visit(t, '#/streams/copy/topics/orders', { at });
  await tab.sees('This topic is being restored');
  await tab.follow('See the restore');
  await tab.click('Cancel…');
  await tab.click('Cancel the restore');
  await tab.sees('state cancelled');
});

test('the cold tier shows its sizes, its single copy and the requests to the store', async (t) => {
  const at = await startServer();
  t.after(() => at.kill());
  await at.kill();
  await at.start(`store.url = "file://${at.directory}/backups"`);
  await at.topic('shop', 'history', 1, { local_retention: '7d' });
  const tab = await visit(t, '#/streams/shop/topics/history', { at });
  await tab.follow('Details');
  await tab.sees('Cold data has one copy');
  await tab.follow('Backups');
  await tab.sees(/cold 0 B .*one copy.* Requests since the start of Get Put List Delete Failed \S+ \d/i);
});
