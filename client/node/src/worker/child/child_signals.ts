// Supervisors such as systemd signal every process of a service. A child process ignores that,
// because its worker decides when it stops. But the signal also reaches the handler's own listeners
// and the programs that it has started, and those often stop halfway and report success.

import { nextTurn, performance } from '../../model/real_time';

/** The supervisor may reach a program before it reaches this process. */
const EARLIER_MS = 1_000;

export class ChildSignals {
  private wasSignalled = false;
  private programEndedAt = -Infinity;

  /** `onInterrupt`: a signal may have cut the current job's work short. */
  constructor(onInterrupt: () => void) {
    for (const signal of ['SIGINT', 'SIGTERM']) {
      process.on(signal, () => {
        this.wasSignalled = true;
        const endedProgram = performance.now() - this.programEndedAt < EARLIER_MS;
        if (endedProgram || process.listenerCount(signal) > 1) onInterrupt();
      });
    }
    process.on('SIGCHLD', () => {
      this.programEndedAt = performance.now();
      if (this.wasSignalled) onInterrupt();
    });
  }

  startJob(): void {
    this.wasSignalled = false;
    this.programEndedAt = -Infinity;
  }

  /** Receives the signals that arrived while the handler blocked, as in `execSync`. */
  async catchUp(): Promise<void> {
    // The first turn may end before the event loop polls again.
    await nextTurn();
    await nextTurn();
  }
}
