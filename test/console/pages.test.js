// What holds on every page.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import axe from 'axe-core';
import { narrow, wide } from './support/browser.js';
import { eventually } from './support/server.js';
import { fillShop, tour } from './support/shop.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();
const orders = await fillShop(node);

test('pages and dialogs pass axe, light and dark', async (t) => {
  const tab = await visit(t, '#/');
  await tab.page.evaluate(axe.source);
  const found = [];
  const check = async (name, options) => {
    // Rows are alike, and their contrast takes the most time.
    const run = (options) => globalThis.axe.run({ exclude: 'tbody tr:nth-child(n+4)' }, { preload: false, ...options }).then((all) => all.violations);
    for (const { id, nodes } of await tab.page.evaluate(run, options)) found.push(`${name}: ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
  };
  const look = async (name) => {
    await tab.page.emulateMedia({ colorScheme: 'light' });
    await check(name);
    await tab.page.emulateMedia({ colorScheme: 'dark' });
    await check(`${name}, dark`, { runOnly: 'color-contrast' });
  };
  await tour(tab, { topic: orders.address, group: 'billing', user: 'checkout', needle: '4820' }, look);
  await tab.click('Sign out');
  await look('sign-in');
  assert.deepEqual(found, []);
});

test('the keyboard alone leads to a message and back, and the theme is remembered', async (t) => {
  const tab = await visit(t, '#/');
  const focused = tab.page.locator(':focus');
  const press = async (...keys) => {
    for (const key of keys) await tab.press(key).then(() => tab.settled());
  };
  await press('3', '/');
  await tab.page.keyboard.type('carts');
  await tab.seesRows(['shop.carts']);
  await press('ArrowDown', 'Enter', 'j', 'j', 'k', 'Enter', 'ArrowDown');
  const second = await tab.page.locator('[data-row]').nth(1).textContent();
  await tab.sees(`offset ${second.slice(2)}`, tab.detail);
  await press('Tab', 'Enter');
  await tab.sees('galgo consume shop.carts', tab.dialog);
  await press('Escape');
  await tab.sees(/^Command$/, focused);
  await press('Escape');
  await tab.sees(new RegExp(`^${second}$`), focused);
  await press('l', '?');
  await tab.sees(/Pause.*Show these keys/);
  await press('Escape');

  const background = () => tab.page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await background();
  await tab.button('Light or dark').press('Enter');
  await tab.page.reload();
  assert.notEqual(await background(), light);
});

const markup = '"><img id=injected src=x onerror=alert(1)>';
const hostile = `-${markup}</script>'$(touch ran)\`touch ran\`/../?a=b&c#%2F\\\n\u202e${'W'.repeat(100)}`;

test('hostile names and payloads stay text on every page, and fit a phone', async (t) => {
  const topic = await node.topic(hostile, hostile);
  const headers = [
    { key: hostile, value: hostile },
    { key: '__proto__', value: 'javascript:alert(1)' },
  ];
  await topic.send([{ json: { [hostile]: hostile }, headers }, { text: hostile }, { json: { type: 'img', props: { id: 'injected' } } }]);
  await topic.send([{ text: '['.repeat(20_000) + ']'.repeat(20_000) }]);
  await topic.group(hostile);
  const subject = encodeURIComponent(hostile.replace('\n', '')); // A subject has no control characters.
  for (const title of ['first', hostile]) {
    await node.ask('POST', `/v1/subjects/${subject}/versions`, { type: 'JSON', schema: JSON.stringify({ title }) });
  }
  await node.galgo('user', 'create', markup, 'secret', '-g', 'm_srv,m_usr,m_str,p_msg,s_msg');
  await node.galgo('user', 'grant', '--', markup, 'read_topic', hostile, hostile);
  await node.galgo('user', 'grant', '--group', markup, '--', markup, 'consumer', 'shop.*');
  await node.galgo('token', 'create', markup.slice(0, 30), '--user', markup);
  const tab = await visit(t, '#/', { user: markup, password: 'secret' });
  const look = async (name) => {
    if (name !== 'settings') await tab.sees(markup.slice(1), tab.page.locator('main'));
    assert.equal(await tab.page.locator('#injected, [href^="javascript"]').count(), 0, name);
    assert.doesNotMatch(await tab.page.locator('body').innerText(), /\u202e/, name);
    const overflows = (all) => all.filter((box) => box.scrollWidth > box.clientWidth).map((box) => box.className || box.tagName);
    assert.deepEqual(await tab.page.locator('html, dialog, .card').evaluateAll(overflows), [], name);
  };
  for (const viewport of [narrow, wide]) {
    await tab.page.setViewportSize(viewport);
    await tour(tab, { topic: topic.address, group: hostile, user: markup, needle: '<img' }, look);
    await tab.go(`#/schemas/${subject}`);
    await tab.sees('"first"');
    await look('subject');
  }
  const text = encodeURIComponent(`${markup}\u202e`);
  for (const address of [
    `#/streams/${text}`,
    `#/topics?q=${text}`,
    `${topic.address}?message=${text}&time=${text}`,
    `${topic.address}?message=0-3`,
  ]) {
    await tab.go(address);
    await look(address);
  }
  assert.deepEqual(tab.faults, []);

  // The policy is in force, and a violation of it would have been noticed.
  await assert.rejects(
    tab.page.evaluate(() => document.body.insertAdjacentHTML('beforeend', '<b></b>')),
    /TrustedHTML/,
  );
  await eventually(() => assert.match(tab.faults.pop(), /TrustedHTML/));
});

test('links and shown commands reach the thing, whatever its name', async (t) => {
  const tab = await visit(t, '#/');
  for (const name of [`${hostile}2`, '..', '0', 'id:0', 'a\0b']) {
    const topic = await node.topic(name, name);
    await tab.go(topic.address.split('/topics/')[0]);
    await tab.page.locator('[data-row]').click();
    await tab.click('Send…');
    await tab.field('Payload').fill(hostile);
    for (const line of await tab.commands()) await node.shell(line);
    await tab.click('Send');
    await tab.sees('offset 2', tab.detail);
    assert.deepEqual(
      (await topic.ask('GET', '/messages')).messages.map((message) => message.text),
      [hostile, hostile, hostile],
    );
    await tab.click('Command');
    for (const line of await tab.commands()) assert.match(await node.shell(line), /injected/);
    await tab.press('Escape');
    await tab.click('Close the message');
    await tab.click('Command');
    assert.match(await node.shell((await tab.commands())[0]), /injected/);
    await tab.press('Escape');

    await tab.follow('Details');
    await tab.click('Delete…');
    await tab.confirm(await tab.dialog.locator('.typed').innerText());
    await tab.button('Delete topic').click({ trial: true });
    await node.shell((await tab.commands())[0]);
    await assert.rejects(topic.ask('GET'), /404/);
  }
  assert.ok(!existsSync(join(node.directory, 'ran')));
});
