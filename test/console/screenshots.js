// node screenshots.js DIRECTORY: pictures of every page, light and dark, wide and narrow. Without one: only docs/guides/console.png.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { launch, narrow, Tab, wide } from './support/browser.js';
import { range, startCluster } from './support/server.js';
import { fillShop, order, tour } from './support/shop.js';

const directory = process.argv[2];
const nodes = await startCluster();
const orders = await fillShop(nodes[0]);
const browser = await launch();
const tab = await Tab.open(browser, nodes[0]);
let sent = 6000;

async function trade(rounds, most) {
  for (let round = 0; round < rounds; round++) {
    await orders.send(range(1 + ((sent * sent) % most), () => order(sent++)));
    if (round % 12 === 8) await orders.ask('POST', '/groups/mailer/seek', { to: 'end' });
    await sleep(200);
  }
}

async function look(name) {
  if (name === 'overview') await trade(50, 23);
  await tab.page.mouse.move(0, 0);
  for (const [width, viewport] of Object.entries({ narrow, wide })) {
    await tab.page.setViewportSize(viewport);
    for (const colorScheme of ['dark', 'light']) {
      await tab.page.emulateMedia({ colorScheme });
      await tab.page.screenshot({ path: join(directory, `${name}-${width}-${colorScheme}.png`) });
    }
  }
}

async function everyPage() {
  await look('sign-in');
  await tab.signIn();
  await orders.join('billing');
  await tour(tab, { topic: orders.address, group: 'billing', user: 'checkout', needle: 'refunded' }, look);
  await tab.go('#/streams/shop/topics/dead-letters?live=1&message=0-2');
  await look('formats');
  await tab.go('#/');
  await nodes[2].kill();
  await tab.sees('unreachable');
  await look('lost-node');
}

async function forReadme() {
  await tab.signIn();
  await trade(20, 1);
  await tab.page.setViewportSize({ width: 1240, height: 740 });
  await tab.go(`${orders.address}?live=1`);
  await tab.page.locator('[data-row]').nth(3).click();
  await tab.settled();
  await tab.page.mouse.move(0, 0);
  await tab.page.screenshot({ path: fileURLToPath(new URL('../../docs/guides/console.png', import.meta.url)) });
}

await (directory ? everyPage() : forReadme());
await browser.close();
for (const fault of tab.faults) console.error(fault);
process.exit(tab.faults.length > 0 ? 1 : 0);
