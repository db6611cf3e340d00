// Adds, edits and removes one subscriber of a push queue (docs/push.md).

import { call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { typedName } from '../lib/format.js';
import { matchLines, parseMatch } from '../lib/match.js';
import { ask } from '../parts/dialog.js';
import { choice, field, textArea } from '../parts/forms.js';
import { notify } from '../parts/notices.js';
import { updatePush } from './push.js';

/** @import { Values } from '../parts/forms.js' */

const NAME_LENGTH_MAX = 200;

/** @param {string} text */
function parseHeaders(text) {
  /** @type {Map<string, [string, string]>} */
  const headers = new Map();
  for (const line of text.split(/\r?\n/).filter((each) => each.trim())) {
    const [, name, value] = /^\s*([^:\s]+)\s*:(.*)$/.exec(line) ?? [];
    if (!name) throw new Error(`"${line}" is not a header. Write it like X-Api-Key: 123.`);
    if (headers.has(name.toLowerCase())) throw new Error(`The header ${name} appears twice.`);
    headers.set(name.toLowerCase(), [name, value.trim()]);
  }
  return Object.fromEntries(headers.values());
}

/**
 * The name that the server derives from the target.
 * @param {Partial<Api.Subscriber>} subscriber
 */
export function defaultName({ queue, url = '' }) {
  const stem = queue || url.replace(/[?#].*/, '').replace(/\/\/[^/]*@/, '//');
  return stem.slice(0, NAME_LENGTH_MAX);
}

/**
 * @param {Partial<Api.Subscriber>} stored
 * @returns {Values}
 */
function toValues(stored) {
  const headers = Object.entries(stored.headers ?? {}).map(([name, value]) => `${name}: ${value}`);
  return {
    type: stored.queue ? 'queue' : 'url',
    target: stored.queue || stored.url || '',
    // A derived name must follow a change of the target.
    name: stored.name === defaultName(stored) ? '' : (stored.name ?? ''),
    headers: headers.sort().join('\n'),
    match: matchLines(stored.match).join('\n'),
  };
}

/**
 * What was not touched stays exactly as it is stored.
 * @param {Values} values
 * @param {Partial<Api.Subscriber>} stored
 * @returns {Partial<Api.Subscriber>}
 */
function toSubscriber({ type, target, name, headers, match }, stored) {
  const shown = toValues(stored);
  const subscriber = { name: typedName(name, shown.name), match: parseMatch(match) };
  if (type === 'queue') return { ...subscriber, queue: target.trim() };
  const keepsHeaders = headers.replaceAll('\r\n', '\n') === shown.headers;
  return {
    ...subscriber,
    url: target.trim(),
    headers: keepsHeaders ? stored.headers : parseHeaders(headers),
  };
}

/** @param {Values} values */
function subscriberFields({ type, target, name, headers, match }) {
  const typeField = choice('Type', 'type', { url: 'URL', queue: 'Queue' }, type);
  const headerField = textArea('Headers, one per line', 'headers', headers);
  headerField.hidden = type === 'queue';
  typeField.onchange = ({ target }) =>
    (headerField.hidden = /** @type {HTMLSelectElement} */ (target).value === 'queue');
  return [
    field('URL or queue', 'target', { value: target, required: true }),
    box('fields', typeField, field('Name', 'name', { value: name, placeholder: 'optional' })),
    headerField,
    textArea(
      'Filter, one attribute per line',
      'match',
      match,
      'Such as type=paid, refunded or, for a prefix, region^=eu-. Every attribute must match. Empty: all jobs. A job that no subscriber wants is done.',
    ),
  ];
}

/**
 * Reads the hidden values too, so that saving cannot erase them. Turns pushing on if it is off.
 * @param {string} queue
 * @param {string} [name] Without one, it adds a subscriber.
 */
export async function editSubscriber(queue, name) {
  const { settings, version } = await call('Push/GetPush', { queue, show_secrets: true });
  const all = settings?.subscribers ?? [];
  const stored = all.find((each) => each.name === name);
  if (name && !stored) throw new Error(`${name} no longer subscribes to ${queue}.`);
  const adding = settings ? 'Add subscriber' : 'Turn on push';
  ask({
    title: stored ? `Subscriber ${name} of ${queue}` : `${adding} for ${queue}`,
    content: [
      all.length === 0 &&
        h(
          'p',
          {},
          'The queue starts to send its jobs, including those that wait now. To add more subscribers or change settings before that, pause the queue.',
        ),
      subscriberFields(toValues(stored ?? {})),
    ],
    confirm: stored ? 'Save subscriber' : adding,
    async action(values) {
      const subscriber = toSubscriber(values, stored ?? {});
      const newName = subscriber.name || defaultName(subscriber);
      if (newName !== name && all.some((each) => each.name === newName))
        throw new Error(`${newName} already subscribes. Edit it, or choose another name.`);
      if (stored && newName !== name) {
        // A put and a delete would send jobs twice in between, and lose the subscriber's secret.
        const subscribers = all.map((each) => (each === stored ? subscriber : each));
        await updatePush(queue, { subscribers }, version);
      } else {
        await call('Push/PutSubscriber', {
          queue,
          subscriber: { ...subscriber, name: name ?? subscriber.name },
        });
      }
      notify(settings ? `Saved the subscriber ${newName}.` : `Push is on for ${queue}.`);
    },
  });
}

/**
 * @param {string} queue
 * @param {string} name
 */
export function removeSubscriber(queue, name) {
  ask({
    title: `Remove ${name} from ${queue}`,
    content: h(
      'p',
      {},
      'It gets no more jobs, including those that wait for it now. If it is the last subscriber, the jobs wait.',
    ),
    confirm: 'Remove subscriber',
    danger: true,
    command: () => ['push', 'unsubscribe', ...(name.startsWith('-') ? ['--'] : []), queue, name],
    async action() {
      await call('Push/DeleteSubscriber', { queue, name });
      notify(`Removed the subscriber ${name}.`);
    },
  });
}
