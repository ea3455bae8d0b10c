import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, range, startCluster, startGrowing, startServer } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

test('the overview tells who leads, of a lost node, of a lost majority and of its own node', async (t) => {
  const nodes = await startCluster();
  t.after(() => Promise.all(nodes.map((one) => one.kill())));
  await nodes[0].topic('s', 't', 3);
  const leader = (await nodes[0].ask('GET', '/v1/cluster')).nodes.find((one) => one.leader).name;
  const at = nodes.find((one) => one.name === leader);
  const [second, third] = nodes.filter((one) => one !== at);
  const tab = await visit(t, '#/', { at });
  const seesProblem = (wanted) =>
    eventually(async () => {
      const { reason, next } = (await at.ask('GET', '/v1/overview')).problems.find(wanted);
      const text = (await tab.page.locator('.notice').allInnerTexts()).join();
      assert.ok(text.includes(reason.slice(1)) && text.includes(next.slice(1)) && !text.includes('All is well'), text);
    });
  await tab.sees(new RegExp(`Fullest disk \\d.* ${leader} primary healthy`));
  await tab.sees(/(healthy \S+ 3 \d+ \d+ [\d.]+ \/ s .*? % · .*?){3}/);
  await tab.click('Step down…');
  await tab.click('Step down');
  await tab.sees(new RegExp(`(${second.name}|${third.name}) primary`));

  await third.kill();
  await tab.sees(`${third.name} unreachable`);
  await seesProblem((problem) => problem.reason.includes(third.name));
  await tab.sees(third.name, tab.page.locator('.notice.critical').first());
  await tab.follow(`Show ${third.name}`);
  await tab.sees(third.name, tab.page.locator('mark'));
  await tab.sees(/of the last hour .*Lost the connection/);
  await second.kill();
  await seesProblem((problem) => problem.code === 'no_quorum');
  await tab.page.reload();
  await seesProblem((problem) => problem.code === 'no_quorum');
  await at.kill();
  await tab.sees('The server does not answer');
  await Promise.all(nodes.map((one) => one.start()));
  await tab.sees(/^(?!.*does not answer)(.*healthy){3}/);
});

test('the overview shows zones, a draining node and its moves, and resumes them', async (t) => {
  const first = await startGrowing('node-a', 'east');
  t.after(() => first.kill());
  await first.galgo('cluster', 'balance', 'pause');
  await first.topic('shop', 'orders', 2);
  const second = await startGrowing('node-b', 'west', first);
  t.after(() => second.kill());
  await eventually(() => second.galgo('node', 'remove', 'node-a'));
  const tab = await visit(t, '#/', { at: second });
  await tab.sees(/node-a primary draining \S+ east 2 2 .* node-b healthy \S+ west 0 /);
  await tab.sees(/shop.orders, partition 1 node-a node-b planned 0 B galgo cluster balance resume · draining node/);
  await tab.click('Resume…');
  await tab.click('Resume');
  await tab.sees(/node-b primary healthy \S+ west 2 .*No replica has to move/);

  // A move counts as stalled only after ten minutes.
  const reorder = { group: 7, from: ['a', 'b', 'c'], to: ['b', 'c', 'a'], state: 'running', bytes_left: 0, waits_for: 'its members' };
  const moves = { ...(await second.ask('GET', '/v1/cluster/moves')), stalled: 2, moves: [reorder] };
  await tab.page.route(/v1\/cluster\/moves/, (route) => route.fulfill({ json: moves }));
  const problems = [{ severity: 'warning', code: 'moves_stalled', reason: 'no progress in 2 moves', next: 'wait' }];
  const overview = { ...(await second.ask('GET', '/v1/overview')), problems };
  await tab.page.route(/v1\/overview/, (route) => route.fulfill({ json: overview }));
  await tab.sees(/^(?!.*All is well).*No progress in 2 moves/);
  await tab.sees(/Group 7 a as primary b as primary running/);
});

// A headless browser never hides a tab, so the page is told what a browser would tell it.
const setHidden = (tab, value) =>
  tab.page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, value);

test('a hidden tab asks nothing, holds no connection, and catches up; an idle one does not poll', async (t) => {
  const topic = await node.topic('s', 'hidden');
  const busy = await node.topic('s', 'busy');
  const tab = await visit(t, `${topic.address}?live=1`);
  const witness = await visit(t, `${busy.address}?live=1`);
  let requests = [];
  tab.page.on('request', (request) => requests.push(request.url()));
  let round = 0;
  // The witness shows that the server has told of changes several times meanwhile.
  const requestsWhileSendingTo = async (topics) => {
    for (const first of [true, false, false, false]) {
      round++;
      for (const one of topics) await one.send([{ text: `round ${round}` }]);
      await witness.sees(`round ${round}`);
      if (first) requests = [];
    }
    return requests;
  };
  assert.deepEqual(await requestsWhileSendingTo([busy]), []);
  await Promise.all([tab.page.waitForEvent('requestfailed', (request) => request.url().includes('/changes')), setHidden(tab, true)]);
  assert.deepEqual(await requestsWhileSendingTo([topic, busy]), []);
  await setHidden(tab, false);
  await tab.seesRows(['0:3', '0:2', '0:1', '0:0']);
});

/** The size of the answer to each different request of the main pages. */
async function traffic(t, at) {
  const tab = await visit(t, '#/settings', { at });
  const sizes = {};
  tab.page.on('response', (response) => {
    const path = response.url().slice(at.url.length);
    if (path.startsWith('/v1/') && !/^\/v1\/(changes|me|config)\b|&preview=0/.test(path)) sizes[path] = Number(response.headers()['content-length']);
  });
  for (const address of ['#/', '#/streams', '#/topics', '#/groups', '#/streams/s0', '#/streams/s0/topics/t00000']) await tab.go(address);
  await tab.page.close();
  return sizes;
}

test('pages cost the same with few topics and with many', async (t) => {
  const many = Number(process.env.TEST_TOPICS ?? 300);
  const at = await startServer();
  t.after(() => at.kill());
  const name = (i) => `t${String(i).padStart(5, '0')}`;
  const perStream = 4000;
  for (let i = 0; i < many / perStream; i++) await at.ask('POST', '/v1/streams', { name: `s${i}` });
  let made = 0;
  const trafficWith = async (topics) => {
    const create = async () => {
      while (made < topics) await at.ask('POST', `/v1/streams/s${Math.floor(made / perStream)}/topics`, { name: name(made++) });
    };
    await Promise.all(range(16, create));
    const sizes = await traffic(t, at);
    const bytes = Object.values(sizes).reduce((sum, size) => sum + size);
    t.diagnostic(`${topics} topics: ${Object.keys(sizes).length} different requests, ${bytes} bytes`);
    return { requests: Object.keys(sizes).sort(), bytes };
  };
  const [few, onePage, all] = [await trafficWith(10), await trafficWith(51), await trafficWith(many)];
  assert.deepEqual(all.requests, few.requests);
  assert.ok(all.bytes < onePage.bytes * 1.05, `${all.bytes} bytes, but ${onePage.bytes} with one full page`);

  const tab = await visit(t, '#/topics', { at });
  for (const [button, first] of [
    ['Next', 50],
    ['Next', 100],
    ['Previous', 50],
  ]) {
    await tab.click(button);
    await tab.seesRows(range(50, (i) => `s0.${name(first + i)}`));
  }
  await tab.field('Filter topics').fill(name(many - 1));
  await tab.seesRows([`s${Math.floor((many - 1) / perStream)}.${name(many - 1)}`]);
});
