// Slots of request ids, which the clones of a process may share.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';

const { RequestSlot } = createRequire(import.meta.url)(
  '../../dist/modules/transport/request_slot.js',
);

test('a number is the count of calls and nine random digits', () => {
  const slot = new RequestSlot();
  const ids = Array.from({ length: 100 }, () => slot.nextId());
  ids.forEach((id, index) => assert.match(id, new RegExp(`/${index + 1}\\d{9}$`)));
  assert.ok(new Set(ids.map((id) => id.slice(-9))).size > 50);
});

test('a busy slot is dropped when it is five seconds old', (t) => {
  let now = 0;
  t.mock.method(Date, 'now', () => now);
  const slot = RequestSlot.take();
  slot.free();
  now = 4_000;
  assert.equal(RequestSlot.take(), slot);
  slot.free();
  now = 5_000;
  assert.notEqual(RequestSlot.take(), slot);
});
