// The few protobuf messages of the renewal thread, written and read by hand, because the generated
// code would make the thread slow to start.

export interface WireLease {
  jobId: bigint;
  token: bigint;
}

const RELEASE_MODE_FAIL = 2;
const UNKNOWN = 2n;
/** In place of a status code: the lease is renewed, but its job is cancelled. */
export const CANCEL_REQUESTED = -1n;

function varint(value: bigint): number[] {
  const bytes: number[] = [];
  for (; value > 127n; value >>= 7n) bytes.push(Number(value & 127n) | 128);
  bytes.push(Number(value));
  return bytes;
}

/** A field that holds a message or a text. */
function nested(number: number, contents: number[] | string): number[] {
  const bytes = typeof contents === 'string' ? Buffer.from(contents) : contents;
  return [(number << 3) | 2, ...varint(BigInt(bytes.length)), ...bytes];
}

function leaseFields(leases: readonly WireLease[]): number[] {
  return leases.flatMap(({ jobId, token }) =>
    nested(1, [8, ...varint(jobId), 16, ...varint(token)]),
  );
}

export function touchRequest(leases: readonly WireLease[]): Buffer {
  return Buffer.from(leaseFields(leases));
}

/** A PendingJob has the fields of a lease. */
export function settlePendingRequest(jobs: readonly WireLease[], action: number): Buffer {
  return Buffer.from([...leaseFields(jobs), 16, action]);
}

function leaseLength(leaseMs: number): number[] {
  const ms = BigInt(leaseMs);
  return nested(2, [8, ...varint(ms / 1_000n), 16, ...varint((ms % 1_000n) * 1_000_000n)]);
}

/** `leaseMs`: whole milliseconds; by default the job's own. */
export function progressRequest(
  lease: WireLease,
  { fraction, text }: { fraction: number | undefined; text: string },
  leaseMs = 0,
): Buffer {
  const double = Buffer.alloc(8);
  double.writeDoubleLE(fraction ?? 0);
  const progress = [...(fraction === undefined ? [] : [9, ...double]), ...nested(2, text)];
  return Buffer.from([...leaseFields([lease]), ...leaseLength(leaseMs), ...nested(3, progress)]);
}

/** `leaseMs`: as for progress. */
export function logRequest(lease: WireLease, log: string, leaseMs = 0): Buffer {
  return Buffer.from([...leaseFields([lease]), ...leaseLength(leaseMs), ...nested(5, log)]);
}

/** Without a failure, the jobs are given back unharmed. */
export function releaseRequest(
  leases: readonly WireLease[],
  failure?: { message: string; stack: string; worker: string },
): Buffer {
  if (failure === undefined) return Buffer.from(leaseFields(leases));
  const report = [
    ...nested(1, 'Error'),
    ...nested(2, failure.message),
    ...nested(3, failure.stack),
    ...nested(4, failure.worker),
  ];
  return Buffer.from([...leaseFields(leases), 16, RELEASE_MODE_FAIL, ...nested(7, report)]);
}

/** A WorkRequest that says that the worker is stuck, after the encoded fields in `start`. */
export function stuckRequest(handlers: number, start: Uint8Array = new Uint8Array()): Buffer {
  return Buffer.from([...start, ...nested(5, [8, ...varint(BigInt(handlers)), 16, 1])]);
}

/** Whether a WorkResponse says that the node is about to stop. */
export function hasDrain(message: Buffer): boolean {
  return [...fields(message)].some(([number]) => number === 5);
}

/** The fields of a protobuf message: varints as numbers, others as bytes. */
function* fields(bytes: Buffer): Generator<[number, bigint | Buffer]> {
  let position = 0;
  const read = (): bigint => {
    let value = 0n;
    for (let shift = 0n; position < bytes.length; shift += 7n) {
      const byte = bytes[position++] ?? 0;
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) break;
    }
    return value;
  };
  while (position < bytes.length) {
    const tag = Number(read());
    const kind = tag & 7;
    if (kind === 0) {
      yield [tag >> 3, read()];
      continue;
    }
    const length = kind === 2 ? Number(read()) : kind === 1 ? 8 : 4;
    yield [tag >> 3, bytes.subarray(position, position + length)];
    position += length;
  }
}

/** The status code of each result in a response, by default that of a Touch; 0: success. */
export function codesOf(message: Buffer, errorField = 1): bigint[] {
  const codes: bigint[] = [];
  for (const [number, result] of fields(message)) {
    if (number !== 1 || typeof result === 'bigint') continue;
    let code = 0n;
    for (const [field, error] of fields(result)) {
      if (field === 6 && error === 1n) code = CANCEL_REQUESTED;
      if (field !== errorField || typeof error === 'bigint') continue;
      code = UNKNOWN;
      for (const [part, value] of fields(error)) {
        if (part === 1 && typeof value === 'bigint') code = value;
      }
    }
    codes.push(code);
  }
  return codes;
}
