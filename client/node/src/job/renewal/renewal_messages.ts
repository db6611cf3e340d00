// What the main thread and the renewal thread say to each other.

import type { Endpoint } from '../../transport/endpoints';
import type { HeldLease } from './lease_table';
import type { Relayed } from '../progress';

/** A worker that has a timeout. */
export interface Owner {
  name: string;
  /** The timeout and its grace period together. */
  limitMs: number;
  /** The message of the failure record. */
  timedOut: string;
  /** How much longer the event loop may stay blocked before the process is killed. */
  killAfterMs: number;
  /** An encoded WorkRequest that subscribes without credits. */
  subscription: Uint8Array;
}

/** What the thread is to do for a pending job. Without an action, it forgets the job. */
export interface PendingUpdate {
  jobId: bigint;
  token: bigint;
  action: 'renew' | 'release' | 'cancel' | undefined;
  /** The time between renewals. */
  everyMs?: number;
}

/** From the main thread. */
export type ThreadUpdate =
  | { authorization: string }
  | PendingUpdate
  | { id: number; owner: Owner | undefined }
  | { lease: HeldLease; relayed: Relayed };

export interface ThreadData {
  memory: SharedArrayBuffer;
  owners: Map<number, Owner>;
  pending: Map<bigint, PendingUpdate>;
  endpoints: readonly Endpoint[];
  tls: { ca?: Uint8Array; cert?: Uint8Array; key?: Uint8Array; serverName?: string } | undefined;
  authorization: string | undefined;
}

/**
 * `ended`: a node said so. `overdue`: no node has answered until the lease's end. `cancelled`: the
 * job is, but its lease continues.
 */
export type LeaseNews = 'ended' | 'overdue' | 'cancelled';

/** To the main thread: the handler should stop. */
export interface LeaseNotice {
  slot: number;
  stamp: bigint;
  news: LeaseNews;
}
