// Passes a client's jobs to its Producer, or to that of a batch, until the client closes.

import type { JobSpec } from '../generated/holdfast/v1/job';
import { closedError } from '../model/errors';
import type { Service } from '../transport/nodes';
import { type BulkCall, type EnqueueResult, Producer, type ProducerLimits } from './producer';

/** A job that is checked and ready to be sent. */
export interface Prepared {
  spec: JobSpec;
  timeoutMs: number;
}

export class Sender {
  closed = false;
  private producer: Producer | undefined;

  constructor(
    private readonly service: () => Service,
    readonly limits: ProducerLimits,
  ) {}

  /** `producer`: that of a batch. */
  send(
    queue: string,
    { spec, timeoutMs }: Prepared,
    producer?: Producer,
    bulk?: BulkCall,
  ): Promise<EnqueueResult> {
    if (this.closed) return Promise.reject(closedError('the client'));
    this.producer ??= new Producer(
      (request, options) => this.service().call('enqueue', request, options),
      this.limits,
    );
    return (producer ?? this.producer).add(queue, spec, timeoutMs, bulk);
  }

  /** Rejects further jobs, and waits for those of the client's own Producer. */
  close(): Promise<void> | undefined {
    this.closed = true;
    return this.producer?.close();
  }
}
