// Runs axe-core on what a page shows.

import axe from 'axe-core';

/** @import { Page } from 'playwright-core' */

/**
 * Returns a line for each element that breaks a rule. An open dialog hides the rest of the page.
 * @param {Page} page
 */
export async function violations(page) {
  // The security policy forbids a script element, but not this.
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source);
  return page.evaluate(async () => {
    const engine = /** @type {typeof axe} */ (Reflect.get(window, 'axe'));
    const { violations } = await engine.run(document.querySelector('dialog[open]') ?? document, {
      resultTypes: ['violations'],
      preload: false,
      rules: { 'target-size': { enabled: true } }, // of WCAG 2.2, and off by default
    });
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html}: ${failureSummary}`),
    );
  });
}
