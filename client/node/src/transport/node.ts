// One node of the cluster: its channel, its calls and its streams.

import { Channel } from './channel';
import { Deadlines } from './deadlines';
import { type Endpoint, toText } from './endpoints';
import { Demand, EnqueueStream, SILENCE_MS_MAX, unanswered } from './enqueue_stream';
import { HoldfastError, isForeign, noAnswer } from '../model/errors';
import type { EnqueueRequest, EnqueueResponse } from '../generated/holdfast/v1/enqueue';
import { WorkResponse } from '../generated/holdfast/v1/work';
import type { Credentials } from './credentials';
import type { Metadata } from './headers';
import { keyOf } from './hints';
import { METHODS, type RequestOf, type ResponseOf, type UnaryMethod, pathOf } from './methods';
import { NODE_INFO, NodeHints } from './node_hints';
import type { Routes } from './routes';
import { fromEnding } from './call_error';
import { type Codec, toBytes } from './messages';
import type { Caller, Listener, Rpc } from './rpc';
import { NodeInfo, OLDEST_LEVEL, ServerLevel } from './server_level';
import { performance } from '../model/real_time';
import { serveFakeTimers } from './fake_timers';

export type { RequestOf, ResponseOf, UnaryMethod };

/** After so many failures in a row the host's name is looked up again. */
const FAILURES_MAX = 3;
/** A foreign response replaces a channel of this age, because the next may reach another proxy. */
const REPLACE_MS = 1_000;
/** The owner of a Work stream gives up a silent node sooner. */
const WORK_CHECK_MS = 60_000;
const MAY_WAIT = /^(reserve|wait)/;

/** Gets the failure of an attempt, and returns it. */
type Count = (error: HoldfastError) => HoldfastError;
const UNCOUNTED: Count = (error) => error;

/** What an attempt uses of an AbortSignal. */
export interface StopSignal {
  readonly reason: unknown;
  throwIfAborted(): void;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

type Codes = Pick<Metadata, 'rejected' | 'accepted'>;

interface NodeOptions {
  /** A poll connection has none, because its thousands of calls fail together. */
  failuresMax?: number;
  /** Gets the hints in its responses. */
  routes?: Routes | undefined;
  /** Another node has named it as a leader. */
  isHinted?: boolean;
  /** For the headers of each call. */
  codes?: Codes;
  /** A poll connection shares that of its node. */
  level?: ServerLevel;
}

export class Node {
  readonly name: string;
  readonly isHinted: boolean;
  readonly hints: NodeHints;
  readonly level: ServerLevel;
  private readonly failuresMax: number;
  private readonly codes: Codes;
  private channel: Channel | undefined;
  private openedAt = 0;
  private failures = 0;
  private readonly pollConnections: Node[] = [];
  /** For each open attempt, what gives it up. */
  private readonly attempts = new Deadlines<() => void>((giveUp) => giveUp());
  private enqueues: EnqueueStream | undefined;
  /** A function, so that a logged client does not show the token. */
  private isTokenOfStream: ((authorization: string | undefined) => boolean) | undefined;
  private readonly demand = new Demand();
  private isClosed = false;
  private readonly countFailure: Count = (error) => this.failed(error);

  constructor(
    readonly endpoint: Endpoint,
    private readonly credentials: Credentials,
    { failuresMax = FAILURES_MAX, routes, isHinted = false, codes = {}, level }: NodeOptions,
  ) {
    this.failuresMax = failuresMax;
    this.hints = new NodeHints(routes, credentials, () => this.open());
    this.isHinted = isHinted;
    this.codes = codes;
    this.name = toText(endpoint);
    this.level = level ?? new ServerLevel(this.name);
  }

  get hasSeveralAddresses(): boolean {
    return this.channel?.hasChoice ?? false;
  }

  /** The same node over another connection, for long polls. */
  pollConnection(number: number): Node {
    return (this.pollConnections[number] ??= new Node(this.endpoint, this.credentials, {
      failuresMax: Infinity,
      level: this.level,
    }));
  }

  /** One attempt. `timeoutMs`: until it is given up. `level`: as in CallOptions. */
  async call<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    timeoutMs: number,
    signal?: StopSignal,
    level = OLDEST_LEVEL,
  ): Promise<ResponseOf<M>> {
    if (this.level.lacks(level)) {
      const deadline = performance.now() + timeoutMs;
      await this.level.check(this.info(timeoutMs, signal), level);
      timeoutMs = Math.max(1, deadline - performance.now());
    }
    const { credentials } = this;
    const authorization = credentials.changes
      ? await credentials.authorization()
      : credentials.fixed;
    // A silent stream must leave time for a call. An attempt at a named leader is never the last.
    const mayStream = method === 'enqueue' && (timeoutMs > SILENCE_MS_MAX || this.isHinted);
    const start = (caller: Caller<ResponseOf<M>>): (() => void) =>
      mayStream
        ? this.startEnqueue(request as EnqueueRequest, authorization, caller as Caller<unknown>)
        : this.start(method, request, authorization, caller);
    const response = this.attempt(timeoutMs, signal, start);
    // The client was closed during the check. The call still finishes, like all that were open.
    if (this.isClosed) this.reset();
    return response;
  }

  /**
   * Whether Holdfast responds at this address, even with an error. Never rejects. A failure does not
   * count against the channel, because a proxy may have no route for this call alone.
   */
  responds(timeoutMs: number, signal: StopSignal | undefined): Promise<boolean> {
    return this.info(timeoutMs, signal, UNCOUNTED).then(
      () => true,
      (error: unknown) => error instanceof HoldfastError && error.outcomeKnown,
    );
  }

  private async info(
    timeoutMs: number,
    signal: StopSignal | undefined,
    count?: Count,
  ): Promise<NodeInfo> {
    const metadata = { authorization: await this.credentials.authorization() };
    const start = (caller: Caller<NodeInfo>): (() => void) => {
      const rpc = this.open().start(NODE_INFO, metadata, NodeInfo, {
        isPrompt: true,
        message: (info) => caller.answered(info),
        ended: (end) => caller.failed(fromEnding(end, this.name)),
      });
      rpc.sendLast(Buffer.alloc(0));
      return () => rpc.cancel();
    };
    return await this.attempt(timeoutMs, signal, start, count);
  }

  /** `start` sends the request, and returns what cancels it. */
  private attempt<T>(
    timeoutMs: number,
    signal: StopSignal | undefined,
    start: (caller: Caller<T>) => () => void,
    count = this.countFailure,
  ): Promise<T> {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      let open = true;
      const end = (): void => {
        open = false;
        this.attempts.delete(expire);
        signal?.removeEventListener('abort', abort);
      };
      const giveUp = (error: Error): void => {
        end();
        reject(error);
        cancel();
      };
      const abort = (): void => giveUp(signal?.reason as Error);
      const expire = (): void => giveUp(count(noAnswer(this.name, timeoutMs)));
      const cancel = start({
        answered: (response) => {
          end();
          this.failures = 0;
          resolve(response);
        },
        failed: (error) => {
          if (!open) return;
          end();
          reject(count(error));
        },
      });
      signal?.addEventListener('abort', abort);
      // No deadline of gRPC's: it would pass while a handler blocks the event loop.
      this.attempts.add(expire, performance.now() + timeoutMs);
    });
  }

  /** Opens a Work stream, without a deadline. `queue`: whose leader it follows. */
  async work(
    queue: string | undefined,
    listener: Listener<WorkResponse>,
    signal: StopSignal,
  ): Promise<Rpc> {
    if (this.level.lacks(OLDEST_LEVEL))
      await this.level.check(this.info(WORK_CHECK_MS, signal, UNCOUNTED), OLDEST_LEVEL);
    const metadata = { authorization: await this.credentials.authorization(), queue };
    signal.throwIfAborted();
    return this.open().start(pathOf('work'), metadata, WorkResponse, {
      ...listener,
      headers: (headers) => this.hints.heard(headers, () => queue),
    });
  }

  /** Counts a failure: of a stream by its owner, of a call by itself. */
  failed(error: HoldfastError): HoldfastError {
    if (error.reason !== 'OUTCOME_UNKNOWN') return error;
    const isMisrouted = isForeign(error) && performance.now() > this.openedAt + REPLACE_MS;
    if (++this.failures >= this.failuresMax || isMisrouted) this.reset();
    return error;
  }

  succeeded(): void {
    this.failures = 0;
  }

  close(): void {
    this.hints.close();
    this.isClosed = true;
    this.reset();
    for (const node of Object.values(this.pollConnections)) node.close();
  }

  /**
   * Uses the stream if it can. If that is silent, the same attempt goes on as a call, because the
   * node may be healthy. Returns what cancels the attempt.
   */
  private startEnqueue(
    request: EnqueueRequest,
    authorization: string | undefined,
    caller: Caller<EnqueueResponse>,
  ): () => void {
    const { channel, enqueues } = this;
    this.demand.count();
    if (!this.isTokenOfStream?.(authorization)) enqueues?.close();
    if (!enqueues?.takes(request) || this.hints.isDue(request.queue ?? '')) {
      return this.start('enqueue', request, authorization, caller);
    }
    let cancel = enqueues.send(request, caller, () => {
      // A closed client must not open a channel again.
      if (channel !== this.channel) return caller.failed(unanswered('it was silent'));
      cancel = this.start('enqueue', request, authorization, {
        answered: (response) => caller.answered(response),
        // Even if the call was rejected, the stream's message may have been executed.
        failed: ({ message }) => caller.failed(unanswered(`it was silent, and then: ${message}`)),
      });
    });
    return () => cancel();
  }

  /** Sends the request as a call. Returns what cancels it. */
  private start<M extends UnaryMethod>(
    method: M,
    request: RequestOf<M>,
    authorization: string | undefined,
    caller: Caller<ResponseOf<M>>,
  ): () => void {
    const { requestType, responseType } = METHODS[method];
    const bytes = toBytes(requestType as unknown as Codec<RequestOf<M>>, request);
    const channel = this.open();
    let answered = false;
    const listener: Listener<ResponseOf<M>> = {
      isPrompt: !MAY_WAIT.test(method),
      headers: (headers) => this.hints.heard(headers, (shards) => keyOf(method, request, shards)),
      message: (response) => {
        answered = true;
        caller.answered(response);
        if (method === 'enqueue' && channel === this.channel) this.enqueued(authorization);
      },
      ended: (end) => {
        if (!answered) caller.failed(fromEnding(end, this.name));
      },
    };
    const codec = responseType as unknown as Codec<ResponseOf<M>>;
    const { rejected, accepted } = this.codes;
    const metadata = { authorization, rejected, accepted };
    const rpc = channel.start(pathOf(method), metadata, codec, listener);
    rpc.sendLast(bytes);
    return () => rpc.cancel();
  }

  /** Opens a stream if more enqueues are likely. */
  private enqueued(authorization = this.credentials.fixed): void {
    if (this.enqueues?.over === false || !this.demand.opens()) return;
    try {
      // While a message is in flight, the deadline of its attempt keeps the process alive.
      const channel = new Channel(this.endpoint, this.credentials, false);
      this.enqueues = new EnqueueStream(channel, { authorization, ...this.codes });
      this.isTokenOfStream = (other) => other === authorization;
    } catch {
      // The enqueues stay calls. An exception in a stream's listener would end the process.
    }
  }

  /** The next call opens a new channel. Work streams go on in the old one. */
  private reset(): void {
    this.failures = 0;
    this.enqueues?.close();
    this.enqueues = undefined;
    this.channel?.close();
    this.channel = undefined;
    this.attempts.tidy();
  }

  private open(): Channel {
    serveFakeTimers();
    if (this.channel === undefined) this.openedAt = performance.now();
    return (this.channel ??= new Channel(this.endpoint, this.credentials));
  }
}
