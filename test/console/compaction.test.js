// Topics whose offsets have gaps.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, range, startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { visit } = await suite();

test('a compacted topic shows its messages, its progress, and that the cleaner is off', async (t) => {
  const at = await startServer('data_maintenance.messages.interval = "100ms"');
  t.after(() => at.kill());
  const topic = await at.topic('shop', 'customers', 2, { compaction: 'true', compaction_max_lag: '100ms' });
  await topic.send(range(300, (i) => ({ partition: 0, key: `customer-${i % 3 === 1 ? i : 0}`, json: { visit: i } })));
  await eventually(async () => assert.equal((await topic.ask('GET')).message_count, 101));
  const tab = await visit(t, topic.address, { at });
  await tab.sees('50 of at most 101 messages');
  await tab.go(`${topic.address}?offset=296&partition=0&message=0-296`);
  await tab.seesRows(['0:298', '0:299']);
  await tab.sees('has no message at offset 296', tab.detail);
  await tab.go(`${topic.address}/details`);
  await tab.sees(/last compacted [\d :-]+ not yet compacted 0 messages/);
  await at.kill();
  await at.start('data_maintenance.messages.cleaner_enabled = false');
  await tab.page.reload();
  await tab.signIn(); // A restart of a single node ends its tokens.
  await tab.sees('Compaction does not run');
});
