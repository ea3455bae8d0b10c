import assert from 'node:assert/strict';
import { after } from 'node:test';
import { launch, Tab } from './browser.js';
import { startServer } from './server.js';

/** Starts a browser and a server for the tests of a file. visit opens a signed-in tab, whose faults fail the test. */
export async function suite() {
  const browser = await launch();
  const node = await startServer().catch((error) => browser.close().then(() => Promise.reject(error)));
  after(() => Promise.all([browser.close(), node.kill()]));
  const visit = async (t, address, { at = node, user, password } = {}) => {
    const tab = await Tab.open(browser, at, address);
    t.after(async () => {
      await tab.page.context().close();
      assert.deepEqual(tab.faults, []);
    });
    await tab.signIn(user, password);
    return tab;
  };
  return { node, visit };
}
