// A handler for history_test.mjs. The job's data chooses what it returns.

import { existsSync } from 'node:fs';

class Money {
  #cents = 990;
  toJSON() {
    return `${this.#cents} cents`;
  }
}

const cycle = {};
cycle.self = cycle;

export const KEPT = [
  ...[undefined, null, 0, false, '', 'é', Buffer.alloc(0), Buffer.from([255])],
  ...[{ a: [1.5, null] }, Buffer.alloc(256 << 10, 1), new Money()],
];
export const LOST = [
  [new Set([1]), /JSON cannot represent Set/],
  [cycle, /result.self contains itself/],
  [{ n: NaN }, /result.n: JSON cannot represent NaN/],
  [1n, /JSON cannot represent 1n/],
  [{ toJSON: () => JSON.parse('{') }, /could not be encoded/],
  ['\ud800', /surrogate/],
  [() => {}, /JSON cannot represent/],
  [Buffer.alloc((256 << 10) + 1), /262145 bytes/],
];
export const VALUES = [...KEPT, ...LOST.map(([value]) => value)];

/** Blocks the event loop until the file exists. */
function blockUntil(job, file) {
  const nap = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  for (let naps = 0; !existsSync(file) && naps < 6_000; ++naps) {
    job.progress(0.5, 'blocked');
    nap();
  }
  return existsSync(file);
}

export default function handle(job) {
  if (job.attributes.file) return blockUntil(job, job.attributes.file);
  if (job.attributes.next) job.followUp(`${job.queue}.next`);
  return VALUES[job.data];
}
