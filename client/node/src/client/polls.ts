// Watches jobs with long polls, at whatever node is in use.
//
// A server limits the calls of a connection. So polls have separate connections, and never hold
// up the client's other calls.

import { describe, toDuration } from '../model/duration';
import { HoldfastError, REPEATED, Unavailable, moreTelling } from '../model/errors';
import type { Job as JobMessage } from '../generated/holdfast/v1/job';
import type { Nodes } from '../transport/nodes';
import { Turns } from './turns';
import { show } from '../model/values';
import type { Question, Watch } from './waits';
import { pause, performance } from '../model/real_time';

/** How much later than its timeout a wait may end, if no node answers. */
export const LATE_MS = 2_000;
const WAITS_PER_CONNECTION = 5_000;
const CONNECTIONS_MAX = 20;
const WAITS_MAX = CONNECTIONS_MAX * WAITS_PER_CONNECTION;
/** A crowd of polls that start at once would block the event loop for seconds. */
const POLLS_PER_TURN = 32;
/** Until a node has answered, it may be a silent one. */
const FIRST_POLL_MS = 3_000;
/** Proxies commonly end a call after 60 s of silence. */
const POLL_MS = 55_000;
const ANSWER_MS = 5_000;
/** Each open wait lengthens the time limits by this, or a crowd would miss them. */
const CROWD_MS = 5;
/** A wait without a timeout ends after so long without any answer. */
const OUTAGE_MS = 300_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;

export class Polls {
  /** How many waits each connection has. */
  private readonly loads = new Array<number>(CONNECTIONS_MAX).fill(0);
  private readonly turns = new Turns(POLLS_PER_TURN);

  /** `timeoutMs`: the client's. */
  constructor(
    private readonly nodes: Nodes,
    private readonly timeoutMs: number,
  ) {}

  private get size(): number {
    return this.loads.reduce((a, b) => a + b);
  }

  watch(): Watch {
    const { loads } = this;
    const connection = loads.findIndex((waits) => waits < WAITS_PER_CONNECTION);
    if (connection < 0) {
      const message = `a client can have at most ${WAITS_MAX} waits at once`;
      const facts = { reason: 'OVERLOADED', code: 'RESOURCE_EXHAUSTED', retryable: true };
      throw new Unavailable(message, facts);
    }
    loads[connection] = (loads[connection] ?? 0) + 1;
    let answered = false;
    return {
      now: () => performance.now(),
      next: async (question) => {
        const job = await this.next(question, connection, answered);
        answered = true;
        return job;
      },
      close: () => (loads[connection] = (loads[connection] ?? 1) - 1),
    };
  }

  private async next(
    question: Question,
    connection: number,
    answered: boolean,
  ): Promise<JobMessage | undefined> {
    const { nodes } = this;
    const { id, key, seen, knownProgress, deadline, signal } = question;
    let giveUpAt = seen ? deadline : performance.now() + this.timeoutMs;
    let cause: HoldfastError | undefined;
    for (let tries = 1; ; ++tries) {
      await this.turns.take();
      const node = nodes.current;
      const rounds = Math.min(10, Math.floor((tries - 1) / nodes.size));
      const leftMs = deadline - performance.now();
      // The jitter spreads the polls of waits that began together.
      const trustedMs = answered && tries === 1 ? Infinity : FIRST_POLL_MS + this.size * CROWD_MS;
      const longestMs = Math.min(trustedMs, POLL_MS * (1 - Math.random() / 4));
      // The first answer comes at once, and tells an unknown id from a job that ends meanwhile.
      const waitMs = seen && !key ? Math.max(0, Math.min(longestMs, leftMs)) : 0;
      const request = {
        jobId: BigInt(key ? 0 : id),
        key,
        wait: toDuration(waitMs),
        untilProgress: knownProgress !== undefined,
        knownProgress: BigInt(knownProgress ?? 0),
      };
      const patienceMs = nodes.patience.limitMs(ANSWER_MS);
      const answerMs = patienceMs + this.size * CROWD_MS;
      const limitMs = Math.min(waitMs + answerMs, Math.max(0, leftMs) + LATE_MS);
      try {
        const poller = node.pollConnection(connection);
        const due = performance.now() + waitMs;
        const { job = {} } = await poller.call('waitForJob', request, limitMs, signal);
        nodes.patience.answered(Math.min(patienceMs, performance.now() - due));
        return job;
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        // The server ends a call when its token expires. The next call may have a fresh one.
        const expired = seen && tries === 1 && error.code === 'UNAUTHENTICATED';
        if (!expired && !(error.retryable && REPEATED.has(error.reason))) throw error;
        if (error.code === 'DEADLINE_EXCEEDED')
          nodes.patience.timedOut(Math.min(patienceMs, limitMs - waitMs));
        cause = moreTelling(cause, error);
        const now = performance.now();
        const stay = expired || error.code === 'RESOURCE_EXHAUSTED';
        if (!stay) nodes.moveFrom(node);
        // Even the shortest wait asks each node.
        if (!stay && tries < nodes.size && now < deadline + LATE_MS) continue;
        if (seen && now >= deadline) return undefined;
        if (giveUpAt === Infinity) giveUpAt = now + OUTAGE_MS;
        if (now >= Math.min(giveUpAt + this.size * CROWD_MS, deadline))
          throw unanswered(question, error, cause);
        if (!stay && tries % nodes.size !== 0) continue;
        const pauseMs = Math.max(error.retryAfterMs, this.backoffMs(rounds));
        await pause(Math.min(pauseMs, deadline - now), { signal });
      }
    }
  }

  /** In a long outage, all waits together try about a thousand times a second at most. */
  private backoffMs(rounds: number): number {
    const mostMs = Math.max(PAUSE_MS_MAX, this.size);
    return Math.min(mostMs, PAUSE_MS_MIN * 2 ** rounds) * (0.5 + Math.random() / 2);
  }
}

function unanswered(
  { id, key, seen }: Question,
  last: HoldfastError,
  cause: HoldfastError,
): HoldfastError {
  const span = seen ? ` for ${describe(OUTAGE_MS)}` : '';
  const job = key ? `the job ${show(key.dedupKey ?? key.step)} of ${key.queue ?? ''}` : `job ${id}`;
  const message = `no node has answered the wait for ${job}${span}: ${cause.message}`;
  const { reason, code } = last;
  return new Unavailable(message, { reason, code, retryable: true, outcomeKnown: false, cause });
}
