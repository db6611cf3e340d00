// The renewal thread: renews the leases of the table, whatever the handlers do to the event loop
// of the main thread. If that loop stays blocked beyond a worker's timeout, the thread ends the
// worker's leases and reports that it is stuck, because the main thread cannot.
//
// The build embeds this file as text, so that bundlers need not know it. Renewals have a connection
// of their own, and any node takes them.

import { parentPort, workerData } from 'node:worker_threads';
import { AttemptNotes, tailOf } from '../attempt_notes';
import {
  FIRST_SLOT,
  HEARTBEAT,
  type HeldLease,
  OWNER,
  STARTED,
  TAKEN,
  USED,
  WORDS_PER_SLOT,
  clockOf,
  micros,
} from './lease_table';
import { type Logging, isLogDue, noteUnsentLog, sendLogs } from './live_logs';
import { Pacer, type Relayed, type Reported, deliver } from '../progress';
import { PendingRenewals } from './pending_renewals';
import { RenewalCalls } from './renewal_calls';
import type { LeaseNews, LeaseNotice, ThreadData, ThreadUpdate } from './renewal_messages';
import {
  CANCEL_REQUESTED,
  codesOf,
  logRequest,
  progressRequest,
  releaseRequest,
  touchRequest,
} from './renewal_wire';
import { StuckReport, log } from './stuck_report';
import { clearTimeout, setInterval, setTimeout } from '../../model/real_time';

interface Known extends Logging {
  slot: number;
  stamp: bigint;
  jobId: bigint;
  token: bigint;
  length: bigint;
  due: bigint;
  ends: bigint;
  told: boolean;
  owner: number;
  pacer?: Pacer;
  notes?: AttemptNotes;
}

const TICK_MS = 100;
const LEASES_PER_CALL = 1_000;
const ATTEMPT_MICROS_MAX = 5_000_000n;
const RETRY_MICROS = 200_000n;
const SILENT_MICROS = 1_000_000n;
const NEVER = 1n << 63n;
// Codes of google.rpc.Status.
const NOT_FOUND = 5n;
const FAILED_PRECONDITION = 9n;

const data = workerData as ThreadData;
const words = new BigUint64Array(data.memory);
const known = new Map<number, Known>();
const now = clockOf(words);
const calls = new RenewalCalls(data);
const pending = new PendingRenewals(calls);
/** By owner. They last until the main thread gives a newer heartbeat. */
const reports = new Map<number, { report: StuckReport; heartbeat: bigint }>();
let at = Math.floor(Math.random() * data.endpoints.length);
/** When to kill the process, unless the main thread gives a newer heartbeat. */
let doom: { at: bigint; heartbeat: bigint } | undefined;

/** Brings a renewal forward if the cluster is so slow that its response might come too late. */
function inTime(due: bigint, ends: bigint, length: bigint): bigint {
  const latest = ends - micros(calls.patience.limitMs(0));
  const earliest = due - length / 6n;
  return latest > due ? due : latest > earliest ? latest : earliest;
}

function tell(lease: Known, news: LeaseNews): void {
  if (lease.told && news === 'overdue') return;
  lease.told = true;
  // The slot may stay in use while a handler blocks the main thread.
  if (news === 'ended') lease.due = lease.ends = NEVER;
  parentPort?.postMessage({ slot: lease.slot, stamp: lease.stamp, news } satisfies LeaseNotice);
}

function take(leases: Known[], codes: bigint[], sent: bigint): void {
  leases.forEach((lease, i) => {
    const code = codes[i] ?? 2n;
    if (code === CANCEL_REQUESTED) tell(lease, 'cancelled');
    if (code === 0n || code === CANCEL_REQUESTED) {
      // The new lease began after the request was sent.
      const { length } = lease;
      lease.due = inTime(sent + length / 3n, sent + length, length);
      if (lease.ends < sent + length) lease.ends = sent + length;
      lease.told = false;
    } else if (code === NOT_FOUND || code === FAILED_PRECONDITION) {
      tell(lease, 'ended');
    } else {
      lease.due = now() + RETRY_MICROS;
    }
  });
}

function renew(leases: Known[]): void {
  const sent = now();
  const mine = at;
  let shortest = leases[0]?.length ?? 0n;
  for (const lease of leases) if (lease.length < shortest) shortest = lease.length;
  const patience = shortest / 5n < ATTEMPT_MICROS_MAX ? shortest / 5n : ATTEMPT_MICROS_MAX;
  // Without an answer by then the next node is asked, too: renewing twice does no harm.
  for (const lease of leases) lease.due = sent + patience;
  const timer = setTimeout(moveOn, Number(patience / 1_000n));
  function moveOn(): void {
    clearTimeout(timer);
    if (at === mine) at = (at + 1) % data.endpoints.length;
  }
  calls.call(mine, 'Touch', touchRequest(leases), (response) => {
    if (response === undefined) {
      for (const lease of leases)
        if (lease.due > now() + RETRY_MICROS) lease.due = now() + RETRY_MICROS;
      moveOn();
      return;
    }
    clearTimeout(timer);
    take(leases, codesOf(response), sent);
  });
}

/** Resolves with false if a repeat may help. */
function sendReport(lease: Known, request: Buffer): Promise<boolean> {
  if (look(lease.slot) !== lease) return Promise.resolve(true);
  const mine = at;
  return new Promise((resolve) => {
    const timer = setTimeout(done, calls.patience.limitMs(Number(ATTEMPT_MICROS_MAX / 1_000n)));
    function done(response?: Buffer): void {
      clearTimeout(timer);
      if (response === undefined && at === mine) at = (at + 1) % data.endpoints.length;
      const code = response ? (codesOf(response)[0] ?? 2n) : 2n;
      resolve([0n, CANCEL_REQUESTED, NOT_FOUND, FAILED_PRECONDITION].includes(code));
    }
    calls.call(mine, 'Touch', request, done);
  });
}

function sendProgress(lease: Known, progress: Reported, leaseMs?: number): Promise<boolean> {
  return sendReport(lease, progressRequest(lease, progress, leaseMs));
}

function sendLog(lease: Known): Promise<boolean> {
  const text = tailOf(lease.notes?.log ?? '');
  return sendReport(lease, logRequest(lease, text, lease.pacer?.neededLeaseMs()));
}

function relay({ slot, stamp }: HeldLease, relayed: Relayed): void {
  const lease = look(slot);
  if (lease?.stamp !== stamp) return;
  (lease.notes ??= new AttemptNotes()).add(relayed);
  if ('log' in relayed && lease.notes.log) noteUnsentLog(lease, now());
  lease.pacer ??= new Pacer(Number(lease.length / 1_000n), sendProgress.bind(null, lease));
  deliver(relayed, lease.pacer);
}

/** Tries each node once. If none answers, the lease expires by itself. */
function release(request: Buffer, tries = 0): void {
  calls.call(at + tries, 'Release', request, (response) => {
    if (response === undefined && tries + 1 < data.endpoints.length) release(request, tries + 1);
  });
}

/** Ends the lease if its worker's timeout is over. REQUIRES: the main thread is silent. */
function takeOver(lease: Known, time: bigint, heartbeat: bigint): boolean {
  const owner = data.owners.get(lease.owner);
  const begin = FIRST_SLOT + lease.slot * WORDS_PER_SLOT;
  const started = Atomics.load(words, begin + STARTED);
  if (owner === undefined || Number(time - (started || heartbeat)) / 1_000 < owner.limitMs) {
    return false;
  }
  Atomics.store(words, begin + TAKEN, lease.stamp);
  if (started === 0n) {
    release(releaseRequest([lease]));
    return true;
  }
  const message = `${owner.timedOut}, and the event loop is blocked`;
  const stack = lease.notes?.appendTo('') ?? '';
  release(releaseRequest([lease], { message, stack, worker: owner.name }));
  log(`the worker is stuck: job ${lease.jobId} ${message}; the job has failed`);
  const first = at;
  const report =
    reports.get(lease.owner)?.report ??
    new StuckReport(owner.subscription, (tries, listener) => calls.work(first + tries, listener));
  report.addHandler();
  reports.set(lease.owner, { report, heartbeat });
  if (owner.killAfterMs < Infinity && doom?.heartbeat !== heartbeat) {
    doom = { at: time + BigInt(Math.round(owner.killAfterMs)) * 1_000n, heartbeat };
  }
  return true;
}

/** Brings `known` up to date with one slot of the table. */
function look(slot: number): Known | undefined {
  const begin = FIRST_SLOT + slot * WORDS_PER_SLOT;
  const stamp = Atomics.load(words, begin);
  const before = known.get(slot);
  if (stamp % 2n === 0n || Atomics.load(words, begin + TAKEN) === stamp) {
    known.delete(slot);
    return undefined;
  }
  if (before?.stamp === stamp) return before;
  const [jobId = 0n, token = 0n, due = 0n, ends = 0n, length = 0n] = words.slice(
    begin + 1,
    begin + 6,
  );
  const owner = Number(words[begin + OWNER]);
  if (Atomics.load(words, begin) !== stamp) return undefined;
  const lease = { slot, stamp, jobId, token, length, due, ends, told: false, owner };
  lease.due = inTime(due, ends, length);
  known.set(slot, lease);
  return lease;
}

function tick(): void {
  pending.tick();
  const time = now();
  const used = Number(Atomics.load(words, USED));
  const heartbeat = Atomics.load(words, HEARTBEAT);
  if (doom?.heartbeat === heartbeat && time > doom.at) {
    doom = undefined;
    log('the worker is still stuck: killing the process, so that its supervisor restarts it');
    process.kill(process.pid, 'SIGKILL');
  }
  for (const [owner, entry] of reports) {
    if (entry.heartbeat === heartbeat && data.owners.has(owner)) {
      entry.report.tick();
    } else {
      entry.report.end();
      reports.delete(owner);
    }
  }
  const soon: Known[] = [];
  const logs: Known[] = [];
  let due = false;
  for (let slot = 0; slot < used; ++slot) {
    const lease = look(slot);
    if (lease === undefined) continue;
    if (time - heartbeat > SILENT_MICROS && takeOver(lease, time, heartbeat)) continue;
    if (lease.ends <= time) tell(lease, 'overdue');
    if (isLogDue(lease, time)) logs.push(lease);
    due ||= lease.due <= time;
    // One call for all, if one is due.
    if (lease.due <= time + lease.length / 10n) soon.push(lease);
  }
  sendLogs(logs, now, sendLog);
  if (!due) return;
  for (let i = 0; i < soon.length; i += LEASES_PER_CALL) renew(soon.slice(i, i + LEASES_PER_CALL));
}

parentPort?.on('message', (update: ThreadUpdate) => {
  if ('authorization' in update) data.authorization = update.authorization;
  else if ('action' in update) pending.update(update);
  else if ('relayed' in update) relay(update.lease, update.relayed);
  else if (update.owner === undefined) data.owners.delete(update.id);
  else data.owners.set(update.id, update.owner);
});
for (const job of data.pending.values()) pending.update(job);
setInterval(tick, TICK_MS);
