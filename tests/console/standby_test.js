// The cluster view with a standby that has not joined, is protected, is dead, and is removed.

import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { launch, PHONE, Visitor } from './browser.js';
import { reserveAddress } from '../harness/harness.mjs';
import { Server } from './server.js';

const [voter, browser] = await Promise.all([new Server().start('--shards=1'), launch()]);
const standby = Object.assign(new Server(), { address: await reserveAddress() });
after(() => Promise.all([browser.close(), voter.kill(), standby.kill()]));

it('shows the role, the lag and the protection of a standby', async () => {
  const user = await Visitor.arrive(browser, voter.url);
  const row = user.row('Node 10standby');
  await user.open('cluster');
  await user.sees('Shards led');
  assert.equal(await user.page.getByText('Protection').count(), 0);

  await voter.cli('cluster', 'add', '10', standby.address, '--standby');
  await user.sees('lag unknown', row);
  await user.sees('it has not joined yet');
  await standby.start('--node-id=10', `--join=${voter.address}`);
  await user.sees(/^protected$/, row);
  await user.sees(/^[\d.]+m?s behind$/, row);

  await standby.kill();
  await voter.enqueue('mail', ['a']);
  await user.sees('not protected', row);
  await user.sees(/^[1-9][\d.]*[sm].* behind$/, row);
  await user.sees('standby 10 is not protected: it cannot be reached');
  await user.page.setViewportSize(PHONE);
  assert(await user.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));

  await voter.cli('cluster', 'remove', '10', '--yes');
  await user.sees('the last standby was removed');
  await user.open('');
  await user.sees('The cluster is left on one disk');
  assert.deepEqual(user.errors, []);
});
