// Keeps leases alive with the renewal thread, and hears from it when one is lost.
//
// One for each client, shared by its workers. The thread starts with the first worker or pending
// job, and does not keep the process alive.

import { Worker as Thread } from 'node:worker_threads';
import type { Credentials } from '../../transport/credentials';
import type { Endpoint } from '../../transport/endpoints';
import { RENEWAL_THREAD } from '../../generated/renewal_thread_source';
import { type HeldLease, LeaseTable, SLOTS_MAX } from './lease_table';
import type { Relayed } from '../progress';
import type {
  LeaseNews,
  LeaseNotice,
  Owner,
  PendingUpdate,
  ThreadData,
  ThreadUpdate,
} from './renewal_messages';
import { clearInterval, setInterval, setTimeout } from '../../model/real_time';

export type OnNews = (news: LeaseNews) => void;

/** A token that changes is given to the thread so often. */
const AUTHORIZATION_EVERY_MS = 30_000;
const RESTART_MS = 500;

export class Leases {
  readonly table = new LeaseTable();
  private readonly owners = new Map<number, Owner>();
  private readonly pending = new Map<bigint, PendingUpdate>();
  private lastOwner = 0;
  /** By slot. The outgrown tables of a Map would keep finished jobs alive. */
  private readonly listeners: ({ stamp: bigint; onNews: OnNews } | undefined)[] = [];
  private thread: Thread | undefined;
  private started: Promise<void> | undefined;
  private refresh: NodeJS.Timeout | undefined;
  private closed = false;
  private promised = 0;

  constructor(
    private readonly endpoints: readonly Endpoint[],
    private readonly credentials: Credentials,
  ) {}

  /** Resolves when the thread runs; from then on handlers may block. */
  start(): Promise<void> {
    this.started ??= this.startThread();
    return this.started;
  }

  /** Makes sure that a worker of this size has room. Returns what gives it back. */
  reserve(leases: number): () => void {
    if (this.promised + leases > SLOTS_MAX) {
      throw new RangeError(`the workers of one client can hold ${SLOTS_MAX} jobs together`);
    }
    this.promised += leases;
    return () => (this.promised -= leases);
  }

  /** A number for the leases of one worker. */
  newOwner(): number {
    return ++this.lastOwner;
  }

  /** Has the thread enforce a worker's timeout while the event loop is blocked, or no longer. */
  setOwner(id: number, owner: Owner | undefined): void {
    if (owner === undefined) this.owners.delete(id);
    else this.owners.set(id, owner);
    this.thread?.postMessage({ id, owner } satisfies ThreadUpdate);
  }

  /** A restarted thread goes on with the renewals, but not with the retries. */
  setPending(job: PendingUpdate): void {
    if (job.action === 'renew') this.pending.set(job.jobId, job);
    else this.pending.delete(job.jobId);
    this.thread?.postMessage(job satisfies ThreadUpdate);
  }

  add(
    lease: { jobId?: bigint | undefined; token?: bigint | undefined },
    remainingMs: number,
    lengthMs: number,
    owner: number,
    onNews: OnNews,
  ): HeldLease {
    const held = this.table.add(lease.jobId ?? 0n, lease.token ?? 0n, remainingMs, lengthMs, owner);
    this.listeners[held.slot] = { stamp: held.stamp, onNews };
    return held;
  }

  /** The thread sends progress, so that it arrives while a handler blocks the event loop. */
  relay(lease: HeldLease, relayed: Relayed): void {
    this.thread?.postMessage({ lease, relayed } satisfies ThreadUpdate);
  }

  remove(held: HeldLease): void {
    if (this.listeners[held.slot]?.stamp === held.stamp) this.listeners[held.slot] = undefined;
    this.table.remove(held);
  }

  async close(): Promise<void> {
    this.closed = true;
    clearInterval(this.refresh);
    await this.thread?.terminate();
  }

  private async startThread(): Promise<void> {
    const workerData: ThreadData = {
      memory: this.table.memory,
      owners: this.owners,
      pending: this.pending,
      endpoints: this.endpoints,
      tls: this.credentials.tls,
      authorization: await this.credentials.authorization().catch(() => undefined),
    };
    if (this.closed) return;
    // The program's own flags, such as a loader, are not for this thread.
    const thread = new Thread(RENEWAL_THREAD, { eval: true, execArgv: [], workerData });
    this.thread = thread;
    thread.on('message', (notice: LeaseNotice) => this.notify(notice));
    thread.on('error', (error) => console.warn(`holdfast: the renewal thread: ${error.stack}`));
    thread.on('exit', () => {
      // The table is still there, so a new thread goes on with all leases.
      setTimeout(() => this.restart(), RESTART_MS).unref();
    });
    this.refresh ??= setInterval(() => void this.renewAuthorization(), AUTHORIZATION_EVERY_MS);
    this.refresh.unref();
    await new Promise<void>((resolve) => {
      thread.once('online', resolve);
      thread.once('exit', () => resolve());
    });
    thread.unref();
  }

  private restart(): void {
    if (!this.closed) this.started = this.startThread();
  }

  private async renewAuthorization(): Promise<void> {
    if (!this.credentials.changes) return;
    const authorization = await this.credentials.authorization().catch(() => undefined);
    if (authorization !== undefined)
      this.thread?.postMessage({ authorization } satisfies ThreadUpdate);
  }

  private notify({ slot, stamp, news }: LeaseNotice): void {
    const listener = this.listeners[slot];
    if (listener?.stamp === stamp) listener.onNews(news);
  }
}
