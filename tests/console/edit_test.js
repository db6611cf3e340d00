// The logic of edits and timelines, without a browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { editableBody, toChange } from '../../console/web/lib/edit.js';
import { spansOf } from '../../console/web/lib/spans.js';

/** @param {string | Buffer} body */
const jobOf = (body, omitted_body_bytes = 0) => ({
  body: Buffer.from(body).toString('base64'),
  omitted_body_bytes,
  attributes: { 'a=b': 'c', constructor: 'x', padded: ' y' },
  priority: 7,
});
const UNTOUCHED = { attributes: 'constructor=x', priority: '7' };

test('an untouched form changes nothing', () => {
  for (const body of ['', '\ufeffa\n', '\na\r\n', 'a\r\n', '1e400', Buffer.of(0xff)]) {
    const job = jobOf(body);
    const change = toChange(job, { ...UNTOUCHED, body: editableBody(job).text ?? '' });
    assert.equal(JSON.stringify(change), '{"set_attributes":{},"remove_attributes":[]}');
  }
});

test('a body that a text area would damage cannot be edited', () => {
  const cut = jobOf('start', 1);
  for (const job of [cut, ...['a\0', 'a\rb', 'a\r\nb\n', Buffer.of(0xc3)].map((it) => jobOf(it))]) {
    assert(editableBody(job).obstacle);
    assert.equal(toChange(job, { ...UNTOUCHED, body: 'typed' }).body, undefined);
  }
});

test('an edit keeps the byte order mark and the line endings', () => {
  const job = jobOf('\ufeffa\r\nb');
  const body = `${editableBody(job).text}\nü`;
  assert.equal(toChange(job, { ...UNTOUCHED, body }).body, jobOf('\ufeffa\r\nb\r\nü').body);
});

const at = (/** @type {number} */ second) => new Date(1000 * second).toISOString();

/**
 * A step's spans in seconds, 100 s after 1970.
 * @param {object} step
 * @param {Api.Request<Api.Job>} [owner]
 */
function spans(step, owner) {
  const job = { failure_records: [], create_time: at(1), ...owner };
  const all = spansOf(
    { name: '', kind: '', state: '', ...step },
    /** @type {Api.Job} */ (job),
    1e5,
  );
  return all.map(({ kind, from, to }) => `${kind} ${from / 1000}-${to / 1000}`).join(', ');
}

test('a step begins no earlier than the last event before it', () => {
  const step = { kind: 'value', since: 2000, start: at(9), row: { time: at(9) } };
  assert.equal(spans(step), 'gap 2-9, stored 9-9');
  assert.equal(spans(step, { start_time: at(5) }), 'gap 5-9, stored 9-9');
  assert.equal(spans(step, { start_time: at(20) }), 'gap 2-9, stored 9-9');
});

test('a timer ends when it is due, is cancelled or its job ends, and never in the future', () => {
  const timer = (/** @type {number} */ due) => ({
    kind: 'timer',
    row: { time: at(2), due_time: at(due) },
  });
  assert.equal(spans(timer(50)), 'wait 2-50');
  assert.equal(spans(timer(500)), 'wait 2-100');
  assert.equal(spans({ ...timer(50), stop: at(7) }), 'wait 2-7');
  assert.equal(spans(timer(50), { end: { time: at(9) } }), 'wait 2-9');
});

test('a call shows only the attempts whose times are known', () => {
  const call = { kind: 'call', start: at(2) };
  assert.equal(spans({ ...call, row: { time: at(8) } }), 'open 2-8');
  assert.equal(spans({ ...call, row: { time: at(1) } }), 'open 2-2');
  const job = { counters: { reserves: 2 }, start_time: at(6), failure_records: [{ time: at(4) }] };
  const running = { ...job, state: 'JOB_STATE_RESERVED' };
  assert.equal(spans({ ...call, job: running }), 'open 2-100, run 6-100, failure 4-4');
  const suspended = { ...job, state: 'JOB_STATE_DELAYED', first_start_time: at(3) };
  assert.equal(spans({ ...call, job: suspended }), 'open 2-100, queued 2-3, failure 4-4');
});
