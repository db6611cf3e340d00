// Decides when the renewal thread sends the logs of running jobs. Each one costs the server a
// logged command, so a job's log waits two seconds, and a tick sends only a few.

export interface Logging {
  /** When the lease's log may be sent, in microseconds. Undefined: it has no unsent line. */
  logDue?: bigint | undefined;
  sendsLog?: boolean;
}

const DELAY_MICROS = 2_000_000n;
/** 50 a second. */
const LOGS_PER_TICK = 5;

export function noteUnsentLog(lease: Logging, time: bigint): void {
  lease.logDue ??= time + DELAY_MICROS;
}

export function isLogDue({ logDue, sendsLog }: Logging, time: bigint): boolean {
  return logDue !== undefined && logDue <= time && !sendsLog;
}

/**
 * Sends the logs that have waited longest. `send` resolves with false if a repeat may help, and
 * never rejects.
 */
export function sendLogs<L extends Logging>(
  due: L[],
  now: () => bigint,
  send: (lease: L) => Promise<boolean>,
): void {
  due.sort((a, b) => Number((a.logDue ?? 0n) - (b.logDue ?? 0n)));
  for (const lease of due.slice(0, LOGS_PER_TICK)) {
    [lease.logDue, lease.sendsLog] = [undefined, true];
    void send(lease).then((isOver) => {
      lease.sendsLog = false;
      if (!isOver) noteUnsentLog(lease, now());
    });
  }
}
