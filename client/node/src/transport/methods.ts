// The calls of the API, and their messages.

import { ManageDefinition } from '../generated/holdfast/manage/v1/manage';
import { PushDefinition } from '../generated/holdfast/push/v1/push';
import { SchedulesDefinition } from '../generated/holdfast/schedule/v1/schedule';
import { HoldfastDefinition } from '../generated/holdfast/v1/holdfast';
import { type Codec, toBytes } from './messages';

export const METHODS: typeof HoldfastDefinition.methods &
  typeof SchedulesDefinition.methods &
  typeof PushDefinition.methods &
  typeof ManageDefinition.methods = {
  ...HoldfastDefinition.methods,
  ...SchedulesDefinition.methods,
  ...PushDefinition.methods,
  ...ManageDefinition.methods,
};

type Methods = typeof METHODS;
export type UnaryMethod = Exclude<keyof Methods, 'work' | 'enqueueStream'>;
export type RequestOf<M extends UnaryMethod> = ReturnType<Methods[M]['requestType']['decode']>;
export type ResponseOf<M extends UnaryMethod> = ReturnType<Methods[M]['responseType']['decode']>;

/**
 * Throws for an unknown method, or an unknown field of the request itself. The encoder would drop
 * such a field, and with it a condition such as `mustExist`.
 */
export function checkCall(method: string, request: unknown): void {
  const found = Object.hasOwn(METHODS, method) ? METHODS[method as keyof Methods] : undefined;
  if (found === undefined || found.requestStream) {
    throw new TypeError(`there is no unary call ${method}; use a name such as getQueue`);
  }
  if (typeof request !== 'object' || request === null) {
    throw new TypeError(`the request of ${method} must be an object`);
  }
  const fields = Object.keys(found.requestType.decode(new Uint8Array()));
  const unknown = Object.keys(request).find((name) => !fields.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(`${method} has no field ${unknown}; it has ${fields.join(', ')}`);
  }
}

function methodsWith(field: string): ReadonlySet<string> {
  return new Set(
    Object.entries(METHODS)
      .filter(([, { requestType }]) => field in requestType.decode(new Uint8Array()))
      .map(([method]) => method),
  );
}

const WITH_REQUEST_ID = methodsWith('requestId');
const WITH_SLOT = methodsWith('requestIdInSlot');

/** Whether the cluster remembers the answer by request id. Other calls are safe to repeat. */
export function takesRequestId(method: UnaryMethod): boolean {
  return WITH_REQUEST_ID.has(method);
}

/** Whether the request's id can come from a RequestSlot. */
export function takesSlot(method: UnaryMethod, request: object): boolean {
  return WITH_SLOT.has(method) && !(request as { requestSequence?: bigint }).requestSequence;
}

/** A reserve may wait, and the other calls with request ids are rare and may take long. */
const OVERLAPPED: ReadonlySet<string> = new Set<UnaryMethod>([
  'enqueue',
  'enqueuePending',
  'delete',
  'release',
  'bury',
  'complete',
  'addSteps',
]);

/** A larger request may just be slow to send, and a copy would slow it further. */
const OVERLAPPED_BYTES_MAX = 1 << 20;

/** Whether a silent call gets a copy at another node. These have request ids. */
export function mayOverlap(method: UnaryMethod): boolean {
  return OVERLAPPED.has(method);
}

/** It encodes the request again, so ask only when a copy is due. */
export function isTooLargeToCopy(method: UnaryMethod, request: object): boolean {
  const type = METHODS[method].requestType as unknown as Codec<object>;
  return toBytes(type, request).length > OVERLAPPED_BYTES_MAX;
}

export function pathOf(method: keyof typeof METHODS): string {
  const service =
    [SchedulesDefinition, PushDefinition, ManageDefinition].find(
      ({ methods }) => method in methods,
    ) ?? HoldfastDefinition;
  return `/${service.fullName}/${METHODS[method].name}`;
}
