// The error of a receive whose message has not come.

/** Found on the errors of every copy of this package. */
const RECEIVE_TIMEOUT = Symbol.for('holdfast.receiveTimeout');

/** The timeout of `job.receive` has passed. A later message waits for the next receive. */
export class ReceiveTimeout extends Error {
  override name = 'ReceiveTimeout';

  /** @internal */
  constructor(message: string) {
    super(`no message '${message}' has arrived in time`);
    Object.defineProperty(this, RECEIVE_TIMEOUT, { value: true });
  }

  static override [Symbol.hasInstance](value: unknown): value is ReceiveTimeout {
    return typeof value === 'object' && value !== null && RECEIVE_TIMEOUT in value;
  }
}
