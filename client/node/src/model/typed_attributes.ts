// Attributes that are not plain text, and the envelope of a job.

import { PLAIN_JSON, isBytes, toBody } from './codec';
import type { Job, TypedAttribute as Message } from '../generated/holdfast/v1/job';
import { toObject, toText } from './values';

/** An attribute with a type. Schedules and the outbox table reject these. */
export interface TypedAttribute<Value = Buffer> {
  /** How to read the value, such as `Number` or `Binary.png`. */
  type: string;
  /** Text is in UTF-8. */
  value: Value;
}

/** Facts about the SQS request that brought a job. A part that is unknown is empty. */
export interface JobEnvelope {
  sender: string;
  traceHeader: string;
  dedupId: string;
}

function toMessage([name, given]: [string, unknown]): Message {
  const at = `typedAttributes.${name}`;
  const { type, value } = toObject(given, at) as TypedAttribute<unknown>;
  return {
    name: toText(name, 'typedAttributes'),
    type: toText(type, `${at}.type`),
    value: isBytes(value) ? toBody(value, PLAIN_JSON) : Buffer.from(toText(value, `${at}.value`)),
  };
}

/**
 * A checked copy, without the attributes that are undefined.
 * @internal
 */
export function toTypedMessages(given: unknown): Message[] | undefined {
  if (!given) return undefined;
  return Object.entries(toObject(given, 'typedAttributes'))
    .filter(([, one]) => one !== undefined)
    .map(toMessage);
}

/** @internal */
export function fromTypedMessages(messages: Message[] = []): Record<string, TypedAttribute> {
  return Object.fromEntries(
    messages.map(({ name = '', type = '', value = Buffer.alloc(0) }) => [name, { type, value }]),
  );
}

/** @internal */
export function typedBytes({ name = '', type = '', value }: Message): number {
  return Buffer.byteLength(name + type) + (value?.length ?? 0);
}

/** @internal */
export function envelopeOf({ envelope }: Job): JobEnvelope | undefined {
  if (envelope === undefined) return undefined;
  const { sender = '', traceHeader = '', dedupId = '' } = envelope;
  return { sender, traceHeader, dedupId };
}
