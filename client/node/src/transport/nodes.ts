// All nodes of the cluster. They stand in for each other: one is in use until it fails or is about
// to stop, then the next one. Calls are repeated with the same request id until their deadline.
// A silent enqueue or settlement gets a copy at another node long before its attempt is given up.

import { randomUUID } from 'node:crypto';
import type { Credentials } from './credentials';
import { describe, toDuration } from '../model/duration';
import type { Endpoint } from './endpoints';
import {
  HoldfastError,
  MAY_BE_ADDED,
  REPEATED,
  TooLarge,
  Unavailable,
  closedError,
  lacksRoom,
  moreTelling,
  wasNotSent,
} from '../model/errors';
import { warnOnce } from '../model/options';
import { keyOf } from './hints';
import { isTooLargeToCopy, mayOverlap, takesRequestId, takesSlot } from './methods';
import { Node, type RequestOf, type ResponseOf, type StopSignal, type UnaryMethod } from './node';
import { type Attempts, overlap } from './overlap';
import { Patience } from './patience';
import { RequestSlot } from './request_slot';
import { Routes } from './routes';
import type { Warnings } from '../model/warnings';
import { pause, performance } from '../model/real_time';

/** A wait for an answer. It can span calls, as when jobs wait behind an earlier enqueue. */
export interface Delay {
  /** By `performance.now()`. */
  since: number;
  /** The most telling error of the attempts so far. Each call updates it. */
  cause?: HoldfastError | undefined;
}

export interface CallOptions {
  /** All attempts together. By default the client's. */
  timeoutMs?: number;
  /** How long the server may wait before it answers, on top of the timeout. */
  waitMs?: number;
  /** To repeat an earlier call. By default a new one. */
  requestId?: string;
  /** True if `requestId` is from a RequestSlot that the caller holds. */
  inSlot?: boolean;
  /** False leaves it to the caller to repeat a call that a limit has refused. */
  waitForRoom?: boolean;
  /** For the error of a call that gives up. By default the wait begins with the call. */
  delay?: Delay;
  /** The feature level that the request needs, if a node without it would ignore a field. */
  level?: number | undefined;
}

interface RetryEvent {
  kind: 'retry';
  message: string;
  node: string;
  error?: unknown;
}

/** What a client needs of a server, so that a fake can take its place. */
export interface Service {
  call<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    options?: CallOptions,
  ): Promise<ResponseOf<M>>;
  close(): void;
}

/** In a fast cluster, another node is asked after this, or a third of the timeout if that is more. */
const ATTEMPT_MS_MIN = 5_000;
/** In a fast cluster, a silent call gets a copy after this. */
const OVERLAP_MS = 500;
/** Without a block, a call ends closer to its deadline. */
const BLOCKED_MS = 2_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;
const NO_DENO =
  'Deno is not supported in production: its HTTP/2 client can crash the process when a node ' +
  'shuts down; use Node.js or Bun';
const IN_SLOT = { requestIdInSlot: true };
/** If a leader that a node has named gives one of these, the configured endpoints decide. */
const DOUBTFUL_CODES = new Set(['UNAUTHENTICATED', 'UNIMPLEMENTED', 'INTERNAL']);
const EARLY_REASONS = new Set([
  'NOT_AUTHENTICATED',
  'NOT_PERMITTED',
  'WARNING_REJECTED',
  'FEATURE_LEVEL_TOO_LOW',
  'SERVER_TOO_OLD',
]);

function shuffled<T>(items: readonly T[]): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; --i) {
    const j = Math.floor(Math.random() * (i + 1));
    [result[i], result[j]] = [result[j] as T, result[i] as T];
  }
  return result;
}

/**
 * Asking the others does not help a node that has too much to do: they would ask it. A full disk
 * may be this node's problem alone.
 */
function isBusy(error: HoldfastError): boolean {
  return error.code === 'RESOURCE_EXHAUSTED' && error.reason !== 'DISK_FULL';
}

function isFaultOfNode(error: HoldfastError): boolean {
  const passes = error.retryable && REPEATED.has(error.reason) && !isBusy(error);
  return passes || DOUBTFUL_CODES.has(error.code);
}

/**
 * Some errors come before any lookup of the request id, so they say nothing of earlier attempts. Of
 * the rules for fields, only the size of a body differs between nodes.
 */
function afterLostAnswer(error: HoldfastError): HoldfastError {
  const { message, reason, code, field, cause } = error;
  const Kind = error instanceof TooLarge ? TooLarge : HoldfastError;
  if (Kind !== TooLarge && !EARLY_REASONS.has(reason)) return error;
  return new Kind(message, { reason, code, field, cause, outcomeKnown: false });
}

/** How long a request id is remembered: longer than any attempt can still be under way. */
function lifetimeMs(timeoutMs: number): number {
  return Math.min(2 * timeoutMs + 30_000, 300_000);
}

/** A spread with further fields would give each copy a new shape in V8, which slows its readers. */
function withId<T extends object>(request: T, options: CallOptions, timeoutMs: number): T {
  const { requestId = randomUUID(), inSlot } = options;
  const chosen = (request as { requestIdLifetime?: unknown }).requestIdLifetime;
  const requestIdLifetime = chosen ?? toDuration(lifetimeMs(timeoutMs));
  const flag = inSlot ? IN_SLOT : undefined;
  return Object.assign({}, request, { requestId, requestIdLifetime }, flag);
}

export class Nodes implements Service {
  readonly size: number;
  /** The leaders that nodes have named. Undefined: this client does not follow them. */
  readonly routes: Routes | undefined;
  readonly warnings: Warnings;
  readonly patience = new Patience();
  private readonly nodes: Node[];
  private at = 0;
  private closed = false;

  constructor(
    endpoints: readonly Endpoint[],
    credentials: Credentials,
    private readonly timeoutMs: number,
    private readonly report: (event: RetryEvent) => void,
    { followLeaders, warnings }: { followLeaders: boolean; warnings: Warnings },
  ) {
    this.warnings = warnings;
    const codes = { rejected: warnings.rejected, accepted: warnings.accepted };
    const connect = (endpoint: Endpoint, isHinted: boolean): Node =>
      new Node(endpoint, credentials, { routes: this.routes, isHinted, codes });
    credentials.warnIfExposed(endpoints);
    if (process.versions.deno !== undefined) warnOnce(NO_DENO);
    // A token in plaintext goes only where the user has sent it.
    if (followLeaders && !credentials.exposesToken) {
      this.routes = new Routes((endpoint) => connect(endpoint, true));
    }
    // Clients that were given the same list spread over the nodes.
    this.nodes = shuffled(endpoints).map((endpoint) => connect(endpoint, false));
    this.size = this.nodes.length;
  }

  get current(): Node {
    return this.nodes[this.at] as Node;
  }

  /** The configured nodes, from the one in use on. */
  inTurn(): Node[] {
    return [...this.nodes.slice(this.at), ...this.nodes.slice(0, this.at)];
  }

  canLeave(node: Node): boolean {
    return node.isHinted || this.size > 1;
  }

  /** Puts the next node to use if `node` is still in use. Returns the one in use. */
  moveFrom(node: Node): Node {
    if (node.isHinted) this.routes?.avoid(node);
    // A leader that was named may also be the endpoint in use.
    const isInUse = node.isHinted ? this.current.name === node.name : this.current === node;
    if (isInUse) this.at = (this.at + 1) % this.size;
    return this.current;
  }

  async call<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    options: CallOptions = {},
  ): Promise<ResponseOf<M>> {
    const needsSlot = options.requestId === undefined && takesSlot(method, request);
    const slot = needsSlot ? RequestSlot.take() : undefined;
    const chosen = slot && Object.assign({}, options, { requestId: slot.nextId(), inSlot: true });
    try {
      const response = await this.repeat(method, request, chosen ?? options);
      this.warnings.received(method, response);
      return response;
    } finally {
      slot?.free();
    }
  }

  private async repeat<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    options: CallOptions,
  ): Promise<ResponseOf<M>> {
    const { timeoutMs = this.timeoutMs, waitMs = 0, waitForRoom = true } = options;
    const delay = options.delay ?? { since: performance.now() };
    let deadline = performance.now() + timeoutMs + waitMs;
    const identified = takesRequestId(method)
      ? withId(request, options, timeoutMs + waitMs)
      : request;
    let neverSent = true as boolean;
    let leader = this.leaderFor(method, request, timeoutMs + waitMs);
    const send = async (node: Node, signal?: StopSignal): Promise<ResponseOf<M>> => {
      const sent = performance.now();
      const patienceMs = this.attemptMs(node, timeoutMs) + waitMs;
      const limitMs = Math.min(patienceMs, Math.max(1, deadline - sent));
      try {
        const response = await node.call(method, identified, limitMs, signal, options.level);
        const tookMs = performance.now() - sent;
        // Only a blocked event loop lets a response arrive after the limit.
        if (waitMs === 0 && tookMs <= limitMs) this.patience.answered(tookMs);
        return response;
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        if (error.code === 'DEADLINE_EXCEEDED') this.patience.timedOut(limitMs - waitMs);
        neverSent &&= error.outcomeKnown || wasNotSent(error);
        if (error.retryable) delay.cause = moreTelling(delay.cause, error);
        throw error;
      }
    };
    const attempts: Attempts<ResponseOf<M>> = {
      send,
      others: () =>
        this.closed || performance.now() >= deadline || isTooLargeToCopy(method, identified)
          ? []
          : this.inTurn(),
      overtaken: (node, winner) => this.overtaken(node, winner),
      abandoned: (node) => (neverSent &&= node.level.known === 0),
    };
    // Read once, because the calls that wait out an election make the cluster seem slow.
    const silenceMs = this.patience.limitMs(OVERLAP_MS);
    for (let tries = 1; ;) {
      if (this.closed) throw closedError('the client', neverSent);
      const node = leader ?? this.current;
      try {
        const overlaps = mayOverlap(method) && this.canLeave(node);
        return await (overlaps ? overlap(node, silenceMs, attempts) : send(node));
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        if (leader !== undefined && isFaultOfNode(error)) {
          this.moveFrom(leader);
          leader = undefined;
          continue;
        }
        // The next call may find an upgraded node.
        if (error.reason === 'SERVER_TOO_OLD') this.moveFrom(node);
        if (!error.retryable || !REPEATED.has(error.reason))
          throw neverSent ? error : afterLostAnswer(error);
        // Another node may have room on its disk.
        if (!waitForRoom && neverSent && lacksRoom(error) && error.reason !== 'DISK_FULL')
          throw error;
        if (identified === request && performance.now() > deadline + BLOCKED_MS) {
          // A handler has blocked the event loop. A request id may be forgotten by now, but calls
          // without one can always be repeated.
          deadline = performance.now() + timeoutMs;
        }
        const waited = await this.beforeNextTry(node, error, tries++, deadline);
        if (!waited) throw this.gaveUp(method, delay, error, neverSent);
      }
    }
  }

  close(): void {
    this.closed = true;
    for (const node of this.nodes) node.close();
    this.routes?.close();
  }

  /** The node whose copy has responded first replaces the silent one. */
  private overtaken(node: Node, winner: Node): void {
    const before = this.current;
    if (this.moveFrom(node) !== before) this.at = this.nodes.indexOf(winner);
    const message = `${node.name} does not answer; ${winner.name} has answered instead`;
    this.report({ kind: 'retry', message, node: node.name });
  }

  /** A named leader must leave time for the configured endpoints. */
  private attemptMs(node: Node, timeoutMs: number): number {
    if (!this.canLeave(node)) return Infinity;
    const thirdMs = timeoutMs / 3;
    if (!node.isHinted) return this.patience.limitMs(Math.max(ATTEMPT_MS_MIN, thirdMs));
    return Math.min(this.patience.limitMs(Math.min(ATTEMPT_MS_MIN, thirdMs)), 2 * thirdMs);
  }

  private leaderFor(method: UnaryMethod, request: object, busyMs: number): Node | undefined {
    if (!this.routes?.shards) return undefined;
    return this.routes.find(keyOf(method, request, this.routes.shards), busyMs);
  }

  /** Moves on, and pauses once all nodes were asked. False: the deadline is too near. */
  private async beforeNextTry(
    node: Node,
    error: HoldfastError,
    tries: number,
    deadline: number,
  ): Promise<boolean> {
    const stay = isBusy(error);
    const next = stay ? node : this.moveFrom(node);
    if (tries === 1) {
      const message = `${node.name} does not answer (${error.message}); trying ${next.name}`;
      this.report({ kind: 'retry', message, node: node.name, error });
    }
    let pauseMs = 0;
    if (stay || tries % this.size === 0) {
      const round = Math.min(10, Math.floor(tries / this.size));
      const backoff = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** round);
      pauseMs = Math.max(error.retryAfterMs, backoff * (0.5 + Math.random() / 2));
    }
    if (performance.now() + pauseMs >= deadline) return false;
    if (pauseMs > 0) await pause(pauseMs);
    return true;
  }

  private gaveUp(
    method: UnaryMethod,
    delay: Delay,
    error: HoldfastError,
    neverSent: boolean,
  ): HoldfastError {
    const { since, cause = error } = delay;
    const waited = describe(performance.now() - since);
    const names = this.nodes.map((node) => node.name).join(', ');
    const doubt = method.startsWith('enqueue') && !neverSent ? MAY_BE_ADDED : '';
    return new Unavailable(
      `${method}: no answer from ${names} within ${waited}: ${cause.message}${doubt}`,
      {
        reason: neverSent && error.reason === 'OUTCOME_UNKNOWN' ? 'NODE_UNAVAILABLE' : error.reason,
        code: error.code,
        retryable: true,
        outcomeKnown: neverSent,
        cause,
      },
    );
  }
}
