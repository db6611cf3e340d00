// A server ignores the fields that it does not know, so the client first checks a node's level.

import { BinaryReader } from '@bufbuild/protobuf/wire';
import { type ServiceError, StatusCode } from '../model/status_code';
import { HoldfastError, tooOld } from '../model/errors';
import type { StartTaskRequest } from '../generated/holdfast/manage/v1/manage';
import { BY_METHOD, FIRST_VERSIONS, type NewField } from './new_fields';

/** Reads only the version, so that the package needs no messages of the service Admin. */
export const VERSION_OF_NODE_INFO = {
  decode(bytes: Uint8Array): string {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (field === 2) return reader.string();
      reader.skip(type);
    }
    return '';
  },
};

export interface Probes {
  /** Version 0.1.0 lacks WaitForJob. Without a job, that needs no permission and no leader. */
  emptyWait(): Promise<unknown>;
  version(): Promise<string>;
}

/** Every release has these methods. */
const OLDEST = new Set(
  (
    'enqueue reserve delete release touch bury kick kickJobs peek listJobs deleteJobs purgeQueue ' +
    'pauseQueue resumeQueue getQueue updateQueue listQueues deleteQueue'
  ).split(' '),
);

function isBlankUnimplemented(error: unknown): error is HoldfastError {
  const cause = (error as { cause?: Partial<ServiceError> } | undefined)?.cause;
  return cause?.code === StatusCode.UNIMPLEMENTED && cause.details === '';
}

/**
 * Ends a failed attempt. An old server reports an unknown method exactly as Envoy reports a missing
 * route. It is the server if it `responds` to another call, and the `repeat` fails in the same way.
 */
export async function checkUnknownMethod<T>(
  method: string,
  error: unknown,
  responds: () => Promise<boolean>,
  repeat: () => Promise<T>,
): Promise<T> {
  if (!isBlankUnimplemented(error) || OLDEST.has(method) || !(await responds())) throw error;
  return repeat().catch((again: unknown) => {
    if (!isBlankUnimplemented(again)) throw again;
    const facts = { reason: 'OUTCOME_UNKNOWN', code: 'UNIMPLEMENTED', outcomeKnown: false };
    throw new HoldfastError(tooOld(method).message, { ...facts, cause: again.cause });
  });
}

/** A field of the request that needs more than the level `known`. */
export function newFieldIn(method: string, request: object, known: number): NewField | undefined {
  if (method !== 'startTask') return BY_METHOD[method]?.(request, known);
  // A task has the filter of a list. A server that ignored it would change all jobs.
  return newFieldIn('listJobs', { filter: (request as StartTaskRequest).spec?.filter }, known);
}

/** Rejects unless the node has the field's level. */
export async function requireLevel({ name, level, field }: NewField, node: Probes): Promise<void> {
  const first = FIRST_VERSIONS[level];
  try {
    if (first === undefined) await node.emptyWait();
    else if ((await node.version()).localeCompare(first, 'en', { numeric: true }) < 0) {
      throw tooOld(name, undefined, field);
    }
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    if (error.code === 'UNIMPLEMENTED') throw tooOld(name, undefined, field);
    if (error.reason !== 'INVALID_FIELD') throw error;
  }
}
