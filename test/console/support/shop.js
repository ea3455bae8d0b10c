// The data of a made-up shop, and a tour of all pages and dialogs.
import { createHash } from 'node:crypto';
import { encode } from '@msgpack/msgpack';
import { range } from './server.js';

const hash = (i) => createHash('sha256').update(String(i)).digest().readUInt32BE();
const pick = (i, list) => list[(hash(i) >>> 12) % list.length];

export const order = (i) => ({
  key: String(i),
  json: {
    order: 48200 + i,
    status: pick(i, ['paid', 'paid', 'placed', 'shipped', 'refunded']),
    total: (hash(i) % 24000) / 100,
    customer: { id: hash(i) % 900, country: pick(i * 3, ['ES', 'DE', 'FR', 'PT', 'NL']) },
    items: [pick(i * 5, ['collar-m', 'coat-l', 'lead-2m', 'bed-xl'])],
    gift: i % 7 === 0,
  },
  headers: [
    { key: 'source', value: pick(i * 7, ['web', 'ios', 'android']) },
    { key: 'attempt', type: 'uint8', value: '1' },
    { key: 'trace', type: 'raw', value: hash(i).toString(16).padStart(8, '0') },
  ],
});

const mixed = (i) =>
  [
    { text: `level=warn msg="carrier timed out" parcel=${hash(i) % 99999} retry_in=30s` },
    { base64: Buffer.from(encode({ scanner: `dock-${i % 4}`, weight: (hash(i) % 900) / 100, ok: true })).toString('base64') },
    { base64: Buffer.from(range(72, (k) => hash(i * k) >>> 24)).toString('base64') },
    order(i),
  ][i % 4];

export async function fillShop(node) {
  const orders = await node.topic('shop', 'orders', 3);
  await orders.send(range(6000, order));
  for (const [group, seek] of Object.entries({ billing: { offset: 600 }, 'search-index': { offset: 1890 }, mailer: { to: 'end' } })) {
    await orders.group(group);
    await orders.ask('POST', `/groups/${group}/seek`, seek);
  }
  for (const [i, name] of ['shop/carts', 'shop/payments', 'shop/dead-letters', 'warehouse/scans', 'warehouse/stock', 'web/clicks'].entries()) {
    await (await node.topic(...name.split('/'), 1 + (i % 2))).send(range(40 + (hash(i) % 900), mixed));
  }
  await node.ask('POST', '/v1/streams/shop/topics/payments/groups', { name: 'billing' });
  await node.ask('POST', '/v1/users', { name: 'checkout', password: 'a secret', grants: [{ stream: 'warehouse', rights: ['read_stream'] }] });
  await node.ask('POST', '/v1/users/checkout/roles', { role: 'producer', topics: ['shop.*'] });
  await node.ask('POST', '/v1/users/checkout/roles', { role: 'consumer', topics: ['shop.payments'], groups: ['checkout'] });
  await node.ask('POST', '/v1/users', { name: 'former-colleague', password: 'a secret', active: false });
  await node.ask('POST', '/v1/users/checkout/tokens', { name: 'production', expires_in: '90d' });
  return orders;
}

/** Calls look(name) at each page and dialog. topic is an address; the topic has the group and a message 0:0. */
export async function tour(tab, { topic, group, user, needle }, look) {
  const stops = [
    ['overview', '#/'],
    ['streams', '#/streams', 'New stream'],
    ['stream', topic.split('/topics/')[0], 'New topic'],
    ['topics', '#/topics', 'New topic'],
    ['columns', `${topic}?filter=value.coupon==nil&until=2100-01-01T00:00:00Z&columns=value.status,value.total`, 'View'],
    ['messages', topic, 'Command'],
    ['search', `${topic}?contains=${encodeURIComponent(needle)}`, 'Export'],
    ['message', `${topic}?partition=0&from=start&message=0-0`, 'Send a copy…'],
    ['topic-groups', `${topic}/groups`, 'New group'],
    ['details', `${topic}/details`, 'Delete…'],
    ['options', `${topic}/details`, 'Change…'],
    ['partitions', `${topic}/details`, 'Add partitions…'],
    ['groups', '#/groups'],
    ['group', `#/groups/${encodeURIComponent(group)}`, 'Move…'],
    ['topic-schema', `${topic}/schema`],
    ['schemas', '#/schemas'],
    ['clients', '#/clients'],
    ['users', '#/users', 'New user'],
    ['user', `#/users/${encodeURIComponent(user)}`, 'Grant…'],
    ['revoke', `#/users/${encodeURIComponent(user)}`, 'Revoke the role consumer'],
    ['token', `#/users/${encodeURIComponent(user)}`, 'New token'],
    ['audit', '#/audit'],
    ['settings', '#/settings'],
  ];
  for (const [name, address, button] of stops) {
    await tab.go(address);
    await look(name);
    if (!button) continue;
    await tab.click(button);
    await tab.settled();
    await look(`${name}-dialog`);
    await tab.press('Escape');
  }
}
