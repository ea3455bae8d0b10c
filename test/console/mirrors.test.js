// Mirrors.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { suite } from './support/suite.js';

const { visit } = await suite();

test('a server without mirrors says how to create one', async (t) => {
  const tab = await visit(t, '#/mirrors');
  await tab.sees('galgo mirror create');
});

test('a mirror shows its progress and its stops, and texts of the source stay text', async (t) => {
  const markup = '<b id="from-source">bold</b>';
  const topic = (name, more) => ({ name, state: 'following', partitions: 2, measured: 2, copied: 75, lag: 25, lag_ms: 3000, ...more });
  const topics = [
    topic('orders'),
    topic('fresh', { measured: 1, lag: 0 }),
    topic('logs', { state: 'stopped', stops: [{ partition: 1, reason: 'expired', text: 'records have expired' }] }),
    topic('moved', { state: 'promoted', stray: 7 }),
  ];
  const omissions = [{ kind: 'group', name: markup, reason: 'it is used here' }];
  const mirror = { name: 'old', state: 'stopped', settings: { brokers: ['kafka-0:9092'] }, bytes_per_second: 0, topics, delays: [markup], omissions };
  const tab = await visit(t, '');
  await tab.page.route(/v1\/mirrors/, (route) => route.fulfill({ json: { mirrors: [mirror] } }));
  await tab.follow('Mirrors');
  await tab.sees(/orders following 2 75 % 25 3 s/);
  await tab.sees(/fresh following 2 unknown unknown/);
  await tab.sees(/logs, partition 1 stopped records have expired/);
  await tab.sees('7 offsets since the promotion');
  await tab.sees(`group ${markup}`);
  assert.equal(await tab.page.locator('#from-source').count(), 0);

  topics[0].lag = 0;
  await tab.sees(/orders following 2 100 % 0/);
});
