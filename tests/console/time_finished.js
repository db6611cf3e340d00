// Times the pages of a queue's records, for tests/bench/history: time_finished.js URL QUEUE
// Prints JSON with the milliseconds of each page, and of its slowest call.

import assert from 'node:assert/strict';
import { href } from '../../console/web/lib/route.js';
import { launch, timeView, Visitor } from './browser.js';

const [url, queue] = process.argv.slice(2);
const browser = await launch();
try {
  const user = await Visitor.arrive(browser, url);
  const { page } = user;
  // The browser's own start is not part of any page.
  await user.open('queues');
  const records = page.locator('tbody td:first-child a');
  const finished = { queue, state: 'finished' };
  /** @type {Record<string, () => string | Promise<string | null>>} */
  const views = {
    'the Finished tab': () => href('queue', finished),
    'its next page': () => page.getByRole('link', { name: 'Next page' }).getAttribute('href'),
    'a record': () => records.first().getAttribute('href'),
    'a search without a match': () => href('queue', { ...finished, body: 'no such text' }),
  };
  /** @type {Record<string, object>} */
  const times = {};
  for (const [name, address] of Object.entries(views)) {
    times[name] = await page.evaluate(timeView, (await address()) ?? assert.fail(name));
    assert.deepEqual([...user.errors, ...(await page.getByRole('alert').allTextContents())], []);
  }
  console.log(JSON.stringify(times));
} finally {
  await browser.close();
}
