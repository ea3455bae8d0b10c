import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, range } from './support/server.js';
import { suite } from './support/suite.js';

const { node, visit } = await suite();

/** Creates a topic with 100 messages of 10 keys, and opens its settings. */
async function openSettings(t, name, options) {
  const topic = await node.topic('shop', name, 1, options);
  await topic.send(range(100, (i) => ({ text: `${i}`, key: `k${i % 10}` })));
  const tab = await visit(t, `${topic.address}/details`);
  await tab.click('Change…');
  return { topic, tab };
}

const isInWindow = (locator) =>
  locator.evaluate((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });

test('a change that is refused in part stores nothing', async (t) => {
  const { topic, tab } = await openSettings(t, 'whole', { 'retention.ms': '7d' });
  await tab.field('Keep messages for').fill('1 hour');
  await tab.field('Keep at most').fill('10 gigs');
  await tab.field('Compaction').selectOption('true');
  await tab.click('Save');
  await tab.sees('max_topic_size', tab.dialog.getByRole('alert'));
  assert.deepEqual((await topic.ask('GET')).retention, { message_expiry: '7d', max_topic_size: 'unlimited', compaction: false });
  await tab.field('Keep messages for').fill('7 days');
  await tab.field('Keep at most').fill('10 GiB');
  await tab.field('Compaction').selectOption('');
  await tab.click('Save');
  await tab.sees('retention: 7 d or 10 GiB');
});

test('an age needs a unit, and a change that deletes says how many and asks', async (t) => {
  const { topic, tab } = await openSettings(t, 'asked');
  await tab.field('Keep messages for').fill('30');
  await tab.press('Enter');
  await tab.sees('The age 30 needs a unit', tab.dialog.getByRole('alert'));

  await tab.field('Keep messages for').fill('');
  await tab.field('Compaction').selectOption('true');
  await tab.click('Save');
  await tab.sees('This deletes 90 of 100 stored messages', tab.dialog);
  await tab.confirm('asked');

  await tab.field('Compaction').selectOption('');
  await tab.field('Keep messages for').fill('30ms');
  await tab.press('Enter');
  await tab.sees('This deletes 100 of 100 stored messages', tab.dialog);
  assert.ok(await tab.button('Save and delete').isDisabled());
  assert.equal((await topic.ask('GET')).retention.message_expiry, 'unlimited');
  await tab.confirm('asked');
  await tab.click('Save and delete');
  await eventually(async () => assert.equal((await topic.ask('GET')).message_count, 0));
});

test('one switch keeps unread messages, and turning it off says what goes', async (t) => {
  const { topic, tab } = await openSettings(t, 'unread');
  await node.galgo('consume', 'shop.unread', '--group', 'slow', '--from', 'start', '--count', '10');
  assert.equal(await tab.field('Keep unread messages').isChecked(), false);
  await tab.field('Keep messages for').fill('1s');
  await tab.field('Keep at most').fill('10 GiB');
  await tab.field('Keep unread messages').check();
  await tab.click('Save');
  await tab.sees('This deletes up to 100 of 100 stored messages once they are read', tab.dialog);
  await tab.confirm('unread');
  await tab.click('Save and delete');
  await tab.sees('retention: 1 s or 10 GiB, keeps unread');
  await tab.click('Change…');
  assert.ok(await tab.field('Keep unread messages').isChecked());
  await tab.field('Keep unread messages').uncheck();
  await tab.click('Save');
  await tab.sees('This deletes 100 of 100 stored messages', tab.dialog);
  assert.equal((await topic.ask('GET')).message_count, 100);
});

test('a new topic keeps unread messages if its switch is on, also while it has no limit', async (t) => {
  const tab = await visit(t, '#/topics');
  await tab.click('New topic');
  await tab.field('Name').fill('born.keeping');
  await tab.field('Compaction').selectOption('true');
  await tab.field('Keep unread messages').check();
  await tab.click('Create');
  await tab.follow('Details');
  await tab.click('Change…');
  assert.ok(await tab.field('Keep unread messages').isChecked());
  await tab.field('Keep messages for').fill('1 day');
  await tab.click('Save');
  await tab.sees('retention: 1 d, keeps unread, compacted');
});

test('the end of compaction wakes no limit that the dialog has not shown', async (t) => {
  const { topic, tab } = await openSettings(t, 'woken', { 'cleanup.policy': 'compact', 'retention.ms': '1' });
  assert.equal(await tab.field('Keep messages for').inputValue(), '');
  await tab.field('Compaction').selectOption('');
  await tab.click('Save');
  await tab.dialog.waitFor({ state: 'detached' });
  assert.deepEqual((await topic.ask('GET')).retention, { message_expiry: 'unlimited', max_topic_size: 'unlimited', compaction: false });
});

test('a compacted topic gets the size that is typed', async (t) => {
  const { tab } = await openSettings(t, 'sized', { 'cleanup.policy': 'compact', 'retention.ms': '1' });
  await tab.field('Keep at most').fill('10 GiB');
  await tab.click('Save');
  await tab.sees(/retention: 10 GiB, .*compacted/);
});

test('an error and a loss are in view, however long the dialog is', async (t) => {
  const { tab } = await openSettings(t, 'long');
  await tab.page.setViewportSize({ width: 700, height: 600 });
  await tab.dialog.getByText('More settings').click();
  for (const [age, says] of Object.entries({ soon: 'retention.ms', '1ms': 'This deletes' })) {
    await tab.field('Keep messages for').fill(age);
    await tab.press('Enter');
    await tab.sees(says, tab.dialog.getByRole('alert'));
    assert.ok(await isInWindow(tab.dialog.getByRole('alert')));
    assert.ok(await isInWindow(tab.button('Cancel')));
  }
});

test('protection is a switch, and bars Delete and Purge before a name is typed', async (t) => {
  const { tab } = await openSettings(t, 'guarded');
  await tab.field('Protected').check();
  await tab.click('Save');
  await tab.sees('shop.guarded protected', tab.page.locator('h1'));
  await tab.click('Change…');
  await tab.field('Keep messages for').fill('1 day');
  await tab.click('Save');
  await tab.sees(/is protected.* turn off Protected/, tab.dialog.getByRole('alert'));
  await tab.click('Cancel');
  for (const address of [undefined, '#/streams/shop']) {
    if (address) await tab.go(address);
    for (const name of ['Delete…', 'Purge…']) {
      await eventually(async () => assert.match(await tab.button(name).getAttribute('title'), /^shop.guarded is protected/));
      await tab.button(name).click({ force: true });
      assert.equal(await tab.dialog.count(), 0);
    }
  }
});

test('a tombstone that would delete nothing needs a confirmation', async (t) => {
  const topic = await node.topic('shop', 'events');
  const tab = await visit(t, topic.address);
  await tab.click('Send…');
  await tab.field('Written as').selectOption('Tombstone');
  await tab.field('Key').fill('zoe');
  await tab.sees('this deletes nothing', tab.dialog);
  assert.ok(await tab.button('Send').isDisabled());
  await node.shell((await tab.commands())[0]);
  await tab.confirm('events');
  await tab.click('Send');
  await tab.sees('Partition 0, offset 1');
});
