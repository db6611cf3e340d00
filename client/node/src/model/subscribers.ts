// The subscribers of a push queue and their filters, on their way to and from the server.

import type {
  AttributeMatch,
  Subscriber as SubscriberMessage,
} from '../generated/holdfast/push/v1/push';
import { OptionNames } from './options';
import { isPlainObject, optional, show, toList, toObject, toText } from './values';

/** A whole value of an attribute, or its beginning. A `*` is an ordinary character. */
export type MatchValue = string | number | boolean | { prefix: string };

/**
 * A filter on up to 8 attributes. A job must have each of them, with one of the given values.
 * Comparisons are case-sensitive. `getPush` returns each condition as an array.
 */
export type Match = Record<string, MatchValue | readonly MatchValue[]>;

/** A receiver of a queue's jobs. Set either `url` or `queue`. */
export interface Subscriber {
  url?: string | URL;
  queue?: string;
  /** Unique in its queue. By default the queue, or the URL without its credentials and query. */
  name?: string;
  headers?: Record<string, string>;
  /** It gets only the jobs that match, such as `{ type: ['paid', { prefix: 'refund.' }] }`. */
  match?: Match;
  /** `getPush` has left out its header values, and the credentials and query of its URL. */
  redacted?: boolean;
}

/** A subscriber as the server has it. `match` is absent if it has no filter. */
export type SubscriberInfo = Subscriber & Required<Omit<Subscriber, 'match'>> & { url: string };

const OPTIONS = new OptionNames<Subscriber>(
  'a subscriber',
  ['url', 'queue', 'name', 'headers', 'match', 'redacted'],
  { 'filter filters filterPolicy attributes where matches': "use 'match'" },
);

function toMatchValue(value: unknown, name: string): string | { prefix: string } {
  if (typeof value === 'boolean') return String(value);
  if (typeof value !== 'object' || !value || !isPlainObject(value)) return toText(value, name);
  if ('prefix' in value && Object.keys(value).length === 1) {
    return { prefix: toText(value.prefix, `${name}.prefix`) };
  }
  throw new TypeError(`${name}: ${show(value)} is neither a string nor { prefix }`);
}

/** An undefined value is an error, because the filter would let more jobs pass without it. */
function toMatch(match: Match, name: string): AttributeMatch[] {
  return Object.entries(toObject(match, name)).map(([attribute, given]) => {
    const at = `${name}.${attribute}`;
    const all = Array.isArray(given) ? toList(given, at, toMatchValue) : [toMatchValue(given, at)];
    if (all.length === 0) throw new TypeError(`${at}: the array is empty, so no job would match`);
    return {
      attribute: toText(attribute, name),
      values: all.filter((one) => typeof one === 'string'),
      prefixes: all.flatMap((one) => (typeof one === 'string' ? [] : [one.prefix])),
    };
  });
}

/** @internal */
export function toSubscriber(given: Subscriber | string | URL, name: string): SubscriberMessage {
  if (typeof given === 'string' || given instanceof URL) return { url: toText(given, name) };
  const set = OPTIONS.read(toObject(given, name));
  if (set.redacted) {
    throw new TypeError(`${name} would lose its hidden values; read it with showSecrets: true`);
  }
  const headers = Object.entries(toObject(set.headers ?? {}, `${name}.headers`)).map(
    ([key, value]) => [key, toText(value, `${name}.headers.${key}`)] as const,
  );
  return {
    url: optional(toText, set.url, `${name}.url`),
    queue: optional(toText, set.queue, `${name}.queue`),
    name: optional(toText, set.name, `${name}.name`),
    headers: Object.fromEntries(headers),
    match: optional(toMatch, set.match, `${name}.match`),
  };
}

/** @internal */
export function fromSubscriber(subscriber: SubscriberMessage, redacted: boolean): SubscriberInfo {
  const { url = '', queue = '', name = '', headers = {}, match = [] } = subscriber;
  const conditions = match.map(
    ({ attribute = '', values = [], prefixes = [] }) =>
      [attribute, [...values, ...prefixes.map((prefix) => ({ prefix }))]] as const,
  );
  return {
    url,
    queue,
    name,
    headers,
    ...(match.length > 0 && { match: Object.fromEntries(conditions) }),
    redacted: redacted && url !== '',
  };
}
