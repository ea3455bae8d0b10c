// Chromium: the one on PATH, or the one that TEST_CHROMIUM names.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';
import { eventually, patience } from './server.js';

export const wide = { width: 1360, height: 850 };
export const narrow = { width: 375, height: 800 };

export function launch() {
  const places = process.env.PATH.split(delimiter).flatMap((place) =>
    ['chromium', 'chromium-browser', 'google-chrome'].map((name) => join(place, name)),
  );
  const executablePath = process.env.TEST_CHROMIUM ?? places.find((place) => existsSync(place));
  assert.ok(executablePath, 'no Chromium on PATH: install it, or set TEST_CHROMIUM to its program');
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'] });
}

/** A tab, with what a user does in it. faults collects what must never happen. */
export class Tab {
  faults = [];

  constructor(page, node) {
    Object.assign(this, { page, node, dialog: page.getByRole('dialog'), detail: page.locator('.detail') });
    page.setDefaultTimeout(patience);
    page.on('pageerror', (error) => this.faults.push(error.stack));
    page.on('request', (request) => new URL(request.url()).origin !== node.url && this.faults.push(`request to ${request.url()}`));
    page.on('console', (line) => {
      // Violations of the policy come this way, and so do refusals of the API, which are none.
      if (line.type() === 'error' && !line.text().startsWith('Failed to load resource')) this.faults.push(line.text());
    });
  }

  static async open(browser, node, address = '', options = {}) {
    const defaults = { viewport: wide, timezoneId: 'Europe/Madrid', permissions: ['clipboard-read', 'clipboard-write'] };
    const tab = new Tab(await (await browser.newContext({ ...defaults, ...options })).newPage(), node);
    await tab.page.goto(`${node.url}/${address}`);
    return tab;
  }

  async signIn(user = 'iggy', password = 'iggy') {
    await this.field('User').fill(user);
    await this.field('Password').fill(password);
    await this.page.keyboard.press('Enter');
    await this.button('Sign out').waitFor();
    await this.settled();
  }

  async go(address) {
    await this.page.goto(`${this.node.url}/${address}`);
    await this.settled();
  }

  async settled() {
    await this.page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
    await eventually(async () => assert.equal(await this.page.locator('[aria-busy="true"]').count(), 0));
  }

  button = (name) => this.page.getByRole('button', { name, exact: true }).last();
  click = (name) => this.button(name).click();
  follow = (name) => this.page.getByRole('link', { name, exact: true }).last().click();
  field = (name) => this.page.getByLabel(name, { exact: true }).last();
  press = (key) => this.page.keyboard.press(key);
  clipboard = () => this.page.evaluate(() => navigator.clipboard.readText());
  confirm = (name) => this.page.getByLabel('to confirm').fill(name);

  /** Waits until the visible text, with single spaces, has a text or matches a pattern. */
  sees(wanted, where = this.page.locator('body')) {
    return eventually(async () => {
      const text = (await where.innerText()).replace(/\s+/g, ' ');
      assert.ok(wanted.test?.(text) ?? text.includes(wanted), `no ${wanted} in: ${text.slice(0, 1500)} ${this.faults}`);
    });
  }

  /** Waits until the links of the rows are these. */
  seesRows = (wanted) => eventually(async () => assert.deepEqual(await this.page.locator('[data-row]').allTextContents(), wanted));

  /** Clicks a button, and returns the text of the file that the browser saves. */
  async downloaded(button) {
    const [file] = await Promise.all([this.page.waitForEvent('download'), this.click(button)]);
    return readFileSync(await file.path(), 'utf8');
  }

  /** The command line and the HTTP request of the open dialog. */
  async commands() {
    await this.dialog.locator('.command').first().waitFor({ state: 'attached' });
    return this.dialog.locator('.command pre').allTextContents();
  }
}
