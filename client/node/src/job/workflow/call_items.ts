// Names the items of a call or a map, and checks their data against that of earlier runs.

import type { Step } from '../../generated/holdfast/v1/job';
import { dataOf } from '../../model/item';
import { Unfinished } from '../../model/verdicts';
import type { CallItem } from './call';
import { type CallSetup, digestOf, toChildSpec } from './calls';
import { digestFor } from './row_memo';
import type { Run } from './run';
import { passPath } from './step_key';
import { toStepName } from './step_names';

/** The name in the rows. A child from before a restart must not answer a later call. */
function wireName({ history: { restarts } }: Run, name: string): string {
  return restarts === 0 ? name : `${name}@${restarts}`;
}

/**
 * Encodes the data only to send it, or for a digest if `isChecked`. REQUIRES: `name` is claimed.
 */
function toItem(
  run: Run,
  name: string,
  data: unknown,
  setup: CallSetup,
  isChecked: boolean,
): CallItem & { digest: string } {
  const { job, history } = run;
  const step = history.restarts === 0 ? name : run.claim(wireName(run, name), true);
  const stored = history.steps.get(step);
  const call = stored?.call;
  if (stored?.end || (call && !history.state.resendsChildren)) {
    const digest =
      isChecked && call?.digest ? digestFor(call, dataOf(data), job.encoder.codec) : '';
    return { step, stored, child: undefined, isSent: true, digest };
  }
  const spec = toChildSpec(job, data, setup);
  passPath(job, history.restarts, name, spec);
  const digest = isChecked ? digestOf(spec.body) : '';
  const [queue, resend] = [call?.queue ?? setup.queue, call !== undefined];
  const child = { step, queue, job: spec, digest, resend, waitOnFailure: setup.waitOnFailure };
  return { step, stored, child, isSent: resend, digest };
}

/** The digest of a named map's item is HASH/LENGTH. */
function hashIn(call: Step | undefined): string {
  return call?.digest?.slice(0, 16) ?? '';
}

function hasChanged({ stored, digest }: ReturnType<typeof toItem>): boolean {
  const old = hashIn(stored?.call);
  return old !== '' && digest !== '' && old !== digest;
}

function changedData(run: Run, { step }: CallItem): Error {
  return run.fail(
    new Unfinished(
      `the step '${step}' was first called with other data; code outside steps must give the same ` +
        'data each time, so move what changes into a step, or give each call its own distinct name',
    ),
  );
}

export function itemsOfCall(run: Run, name: string, data: unknown, setup: CallSetup): CallItem[] {
  const item = toItem(run, name, data, setup, setup.name === undefined);
  if (!hasChanged(item)) return [item];
  // Version 0.3.0 numbered the calls of concurrent branches in another order.
  const { history, names } = run;
  for (const [other, { call }] of history.steps) {
    if (call?.digest !== item.digest || names.has(other)) continue;
    if (other.replace(/#\d+$/, '') !== setup.defaultName) continue;
    names.free(name, setup.defaultName);
    return [toItem(run, run.claim(other, true), data, setup, false)];
  }
  throw changedData(run, item);
}

export function itemsOfMap(
  run: Run,
  name: string,
  list: Iterable<unknown>,
  setup: CallSetup,
): CallItem[] {
  const { key } = setup;
  const items = Array.from(list, (data, index) => {
    const id = key ? toStepName(key(dataOf(data)), 'key') : index;
    const step = run.claim(`${name}[${id}]`, key !== undefined || setup.name !== undefined);
    return toItem(run, step, data, setup, key === undefined);
  });
  if (key !== undefined) return items;
  if (setup.name === undefined) {
    const changed = items.find(hasChanged);
    if (changed !== undefined) throw changedData(run, changed);
    return items;
  }
  checkNamedMap(run, name, items);
  for (const { child, digest } of items) if (child) child.digest = `${digest}/${items.length}`;
  return items;
}

/** New data under a name is allowed, but a list that has shifted would skip or repeat items. */
function checkNamedMap(run: Run, name: string, items: ReturnType<typeof toItem>[]): void {
  const first = run.history.steps.get(wireName(run, `${name}[0]`));
  const stored = items.find((item) => item.stored?.call?.digest)?.stored ?? first;
  const length = Number(stored?.call?.digest?.split('/')[1] ?? items.length);
  const changed = items.filter(hasChanged);
  if (length === items.length && changed.length === 0) return;
  const gone = new Set(changed.map((item) => hashIn(item.stored?.call)));
  const hasShifted =
    length !== items.length ||
    items.some((item) => gone.has(item.digest) && item.digest !== hashIn(item.stored?.call));
  if (!hasShifted) {
    run.job.logWarning('map_data_changed', `The map '${name}' of job ${run.job.id} has changed.`);
    return;
  }
  const what = length === items.length ? 'its items in another order' : `${length} items`;
  throw run.fail(
    new Unfinished(
      `the map '${name}' had ${what} in an earlier run; build its list in a step, or pass a key`,
    ),
  );
}
