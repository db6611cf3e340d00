// Headless Chromium, and a visitor who finds things by their visible text.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { href } from '../../console/web/lib/route.js';
import { PATIENCE_MS, waitUntil } from '../harness/harness.mjs';

/** @import { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core' */

export const DESKTOP = { width: 1360, height: 860 };
export const PHONE = { width: 375, height: 760 };

const SOURCES = fileURLToPath(new URL('../../console/web', import.meta.url));

export function launch() {
  const onPath = process.env.PATH?.split(delimiter)
    .map((folder) => join(folder, 'chromium'))
    .find(existsSync);
  return chromium.launch({
    executablePath:
      process.env.CHROMIUM ?? onPath ?? assert.fail('install chromium, or set CHROMIUM'),
    // The browser can reach nothing but loopback.
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
}

/**
 * Goes to a view and waits until it is drawn. Runs in the page, so the driver's delays do not count.
 * @param {string} hash
 */
export async function timeView(hash) {
  performance.clearResourceTimings();
  const start = performance.now();
  location.hash = hash;
  await new Promise((resolve) => addEventListener('hashchange', resolve, { once: true }));
  do await new Promise(requestAnimationFrame);
  while (document.querySelector('main .live:empty'));
  const calls = performance.getEntriesByType('resource').map(({ duration }) => duration);
  return { page: performance.now() - start, call: Math.max(0, ...calls) };
}

export class Visitor {
  /**
   * Uncaught exceptions and violations of the security policy.
   * @type {string[]}
   */
  errors = [];
  /**
   * Every notice so far, because they fade.
   * @type {string[]}
   */
  #notices = [];

  /**
   * @param {Browser} browser
   * @param {string} url
   * @param {BrowserContextOptions} [options]
   */
  static async arrive(browser, url, options) {
    const context = await browser.newContext({
      viewport: DESKTOP,
      permissions: ['clipboard-read', 'clipboard-write'],
      ...options,
    });
    context.setDefaultTimeout(PATIENCE_MS);
    // Tries a change without building the binary that embeds the files.
    if (process.env.CONSOLE_FROM_SOURCE) {
      await context.route(`${url}console/**`, (route) =>
        route.fulfill({ path: join(SOURCES, route.request().url().slice(`${url}console`.length)) }),
      );
    }
    const visitor = new Visitor(await context.newPage(), url);
    await context.exposeFunction('record', (/** @type {string} */ text) =>
      visitor.#notices.push(text),
    );
    await context.addInitScript(() =>
      addEventListener('DOMContentLoaded', () => {
        const notices = document.getElementById('notices');
        const observer = new MutationObserver(() =>
          Reflect.get(window, 'record')(notices?.textContent),
        );
        if (notices) observer.observe(notices, { childList: true });
      }),
    );
    return visitor;
  }

  /**
   * @param {Page} page
   * @param {string} url
   */
  constructor(page, url) {
    this.page = page;
    this.url = url;
    page.on('pageerror', (error) => this.errors.push(String(error.stack)));
    page.on('console', (message) => {
      if (message.type() === 'error' && !message.text().startsWith('Failed to load'))
        this.errors.push(message.text());
    });
  }

  /**
   * @param {string} view
   * @param {Record<string, string>} [params]
   */
  async open(view, params) {
    await this.page.mouse.move(0, 0);
    await this.page.goto(this.url + href(view, params));
    await this.loaded();
  }

  async loaded() {
    // A view changes in an event that follows the change of the URL.
    await this.page.evaluate(
      () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))),
    );
    await this.page.locator('main:has(div):not(:has(.live:empty))').waitFor();
  }

  /**
   * Clicks a button or link.
   * @param {string | RegExp} name
   * @param {Page | Locator} within
   */
  click(name, within = this.page) {
    const options = { name, exact: true };
    return within
      .getByRole('button', options)
      .or(within.getByRole('link', options))
      .first()
      .click();
  }

  /**
   * Clicks a dialog's button, and waits for the dialog to close.
   * @param {string | RegExp} name
   */
  async confirm(name) {
    const dialog = this.page.locator('dialog');
    await this.click(name, dialog);
    await dialog.waitFor({ state: 'detached' });
  }

  /** @param {Record<string, string>} values By label. */
  async fill(values) {
    for (const [label, value] of Object.entries(values)) await this.field(label).fill(value);
  }

  /** @param {string} label */
  field(label) {
    return this.page.getByLabel(label, { exact: true });
  }

  /** @param {string} token */
  async logIn(token) {
    await this.page.context().clearCookies();
    await this.page.goto('about:blank');
    await this.page.goto(this.url + href('login'));
    await this.fill({ Token: token });
    await this.page.keyboard.press('Enter');
    await this.sees('Log out');
  }

  /** @param {string} text */
  async find(text) {
    await this.fill({ Find: text });
    await this.page.keyboard.press('Enter');
    await this.loaded();
  }

  /**
   * @param {string | RegExp} text
   * @param {Page | Locator} within
   */
  sees(text, within = this.page) {
    return within.getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** @param {string} text */
  notified(text) {
    return waitUntil(() => this.#notices.some((notice) => notice.includes(text)));
  }

  /** @param {string} text */
  row(text) {
    return this.page.locator('tbody tr', { hasText: text });
  }

  /** @param {string} label */
  async copy(label) {
    await this.page.evaluate(() => navigator.clipboard.writeText(''));
    await this.click(label);
    let text = '';
    await waitUntil(
      async () => (text = await this.page.evaluate(() => navigator.clipboard.readText())),
    );
    return text;
  }

  /**
   * Hides or shows the tab. A headless browser never hides one by itself.
   * @param {boolean} value
   */
  setHidden(value) {
    return this.page.evaluate((value) => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, value);
  }

  /** Returns to the tab, which refreshes the page without waiting for its timer. */
  returnToTab() {
    return this.page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  }
}
