// Edits a queue's push settings, shows and rotates its secret, and turns it off (docs/push.md).

import { ApiError, call } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { exactSpan, parseCount, parseDuration } from '../lib/format.js';
import { time } from '../lib/time.js';
import { copyButton } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { note } from '../parts/elements.js';
import { choice, field, maskOf, valuesOf } from '../parts/forms.js';
import { notify } from '../parts/notices.js';

/** @import { Values } from '../parts/forms.js' */

const SECRET_BYTES = 32;
const CONFLICT = 'Someone else has changed these settings. Cancel, and open them again.';

/** @type {Record<string, string>} */
export const MODES = {
  PUSH_MODE_MULTICAST: 'Every subscriber',
  PUSH_MODE_UNICAST: 'One subscriber',
};
export const ACKS = { now: 'The job is done', later: 'The receiver acknowledges later' };
export const PACES = { adaptive: 'Adapts to the receiver', fixed: 'Fixed' };
export const ATTRIBUTES = { off: 'Not sent', on: 'Sent as headers' };
export const SIGNERS = { queue: 'One for the queue', subscriber: 'One for each subscriber' };

/** @param {string} text */
function parseStatuses(text) {
  const words = text.split(/[\s,]+/).filter(Boolean);
  const wrong = words.find((word) => !/^\d{3}$/.test(word));
  if (wrong) throw new Error(`"${wrong}" is not an HTTP status. Write them like 410, 422.`);
  return words.map(Number);
}

/** @param {Api.PushSettings} settings */
function settingFields(settings) {
  const { mode, ack_later, ack_time, timeout, concurrency, ironmq } = settings;
  return [
    box(
      'fields',
      choice('Each job goes to', 'mode', MODES, mode),
      field('Timeout', 'timeout', { value: exactSpan(timeout), hint: 'Empty: 30s.' }),
      field('Requests at once', 'concurrency', {
        value: concurrency,
        hint: 'To each subscriber, at most. Empty: 32.',
      }),
    ),
    box(
      'fields',
      choice('202 means', 'ack', ACKS, ack_later ? 'later' : 'now'),
      field('Time to acknowledge', 'ack_time', {
        value: exactSpan(ack_time),
        hint: "Empty: the job's lease length.",
      }),
      field('Do not retry', 'no_retry_statuses', {
        value: settings.no_retry_statuses.join(', '),
        hint: 'HTTP statuses, such as 410.',
      }),
    ),
    box(
      'fields',
      choice('Pace', 'pace', PACES, settings.pace === 'PUSH_PACE_FIXED' ? 'fixed' : 'adaptive'),
      choice('Attributes', 'attributes', ATTRIBUTES, settings.send_attributes ? 'on' : 'off'),
      choice('Secret', 'signer', SIGNERS, settings.secret_per_subscriber ? 'subscriber' : 'queue'),
    ),
    box(
      'fields',
      field('Error queue', 'error_queue', {
        value: settings.error_queue,
        hint: 'Gets reports of failed pushes.',
      }),
      field('IronMQ project', 'iron_project', {
        value: ironmq?.project,
        hint: "Adds IronMQ's headers.",
      }),
      field('IronMQ name', 'iron_name', {
        value: ironmq?.name,
        hint: 'Of the queue in that project.',
      }),
    ),
  ];
}

/**
 * @param {Values} values
 * @returns {Api.Request<Api.PushSettings>}
 */
function toSettings(values) {
  const { iron_project: project, iron_name: name } = values;
  return {
    mode: /** @type {Api.PushMode} */ (values.mode),
    ack_later: values.ack === 'later',
    ack_time: parseDuration(values.ack_time),
    timeout: parseDuration(values.timeout),
    concurrency: Number(parseCount(values.concurrency)),
    pace: values.pace === 'fixed' ? 'PUSH_PACE_FIXED' : 'PUSH_PACE_ADAPTIVE',
    no_retry_statuses: parseStatuses(values.no_retry_statuses),
    send_attributes: values.attributes === 'on',
    secret_per_subscriber: values.signer === 'subscriber',
    error_queue: values.error_queue.trim(),
    ironmq: project || name ? { project, name } : undefined,
  };
}

/**
 * Sets the fields that `settings` has, unless anything has changed since that version.
 * @param {string} queue
 * @param {Api.Request<Api.PushSettings>} settings
 * @param {string} expected_version
 */
export async function updatePush(queue, settings, expected_version) {
  const request = { queue, settings, update_mask: maskOf(settings), expected_version };
  await call('Push/UpdatePush', request).catch((error) => {
    const isStale = error instanceof ApiError && error.reason === 'CLUSTER_CHANGED';
    throw isStale ? new Error(CONFLICT) : error;
  });
}

/**
 * Leaves the subscribers as they are.
 * @param {string} queue
 */
export async function editPush(queue) {
  const { settings, version } = await call('Push/GetPush', { queue });
  if (!settings) throw new Error(`${queue} no longer pushes.`);
  const form = ask({
    title: `Push settings of ${queue}`,
    content: settingFields(settings),
    confirm: 'Save settings',
    async action(values) {
      const after = toSettings(values);
      if (JSON.stringify(after) === before) return;
      await updatePush(queue, after, version);
      notify(`Saved the push settings of ${queue}.`);
    },
  });
  const before = JSON.stringify(toSettings(valuesOf(form)));
}

/**
 * @param {string} queue
 * @param {string} [subscriber] Without one, it is the queue's secret.
 */
function rotateSecret(queue, subscriber) {
  // If the server chose it, a second click after a lost answer would add another.
  const key = crypto.getRandomValues(new Uint8Array(SECRET_BYTES));
  const secret = `whsec_${btoa(String.fromCharCode(...key))}`;
  ask({
    title: `Rotate the secret of ${subscriber ?? queue}`,
    content: [
      h('p', {}, 'Requests carry a signature for each secret, until the old one ends.'),
      field('Keep the old secret for', 'keep', {
        value: '24h',
        required: true,
        hint: 'Give the new one to your receivers in this time. 0s ends it now.',
      }),
    ],
    confirm: 'Rotate secret',
    async action({ keep }) {
      const request = { queue, secret, keep_old: parseDuration(keep) };
      const { secrets } = await (subscriber
        ? call('Push/RotateSubscriberSecret', { ...request, subscriber })
        : call('Push/RotatePushSecret', request));
      listSecrets(queue, secrets, subscriber);
    },
  });
}

/**
 * @param {string} queue
 * @param {Api.PushSecret[]} secrets
 * @param {string} [subscriber]
 */
function listSecrets(queue, secrets, subscriber) {
  ask({
    title: `Secrets of ${subscriber ?? queue}`,
    content: [
      h('p', {}, 'Receivers verify requests with a secret and a Standard Webhooks library.'),
      secrets.map(({ secret, expire_time }) =>
        box(
          'stack',
          h('pre', {}, secret),
          box(
            'spread',
            note(expire_time ? ['Ends ', time(expire_time)] : 'The current secret'),
            copyButton('Copy secret', () => secret),
          ),
        ),
      ),
    ],
    confirm: 'Rotate…',
    dismiss: 'Close',
    action: () => rotateSecret(queue, subscriber),
  });
}

/**
 * @param {string} queue
 * @param {string} [subscriber] Without one, it shows the queue's secrets.
 */
export async function showSecrets(queue, subscriber) {
  const { settings } = await call('Push/GetPush', { queue, show_secrets: true });
  if (!settings) throw new Error(`${queue} no longer pushes.`);
  const owner = subscriber
    ? settings.subscribers.find(({ name }) => name === subscriber)
    : settings;
  if (!owner?.secrets.length || settings.secret_per_subscriber !== Boolean(subscriber)) {
    throw new Error('The push settings have changed. Try again.');
  }
  listSecrets(queue, owner.secrets, subscriber);
}

/** @param {string} queue */
export function turnOffPush(queue) {
  ask({
    title: `Turn off push for ${queue}`,
    content: h(
      'p',
      {},
      'This deletes the subscribers, settings and secrets. The jobs stay, and wait for workers. To stop for a while, pause the queue instead.',
    ),
    confirm: 'Turn off push',
    danger: true,
    command: () => ['push', 'off', queue],
    async action() {
      await call('Push/DeletePush', { queue });
      notify(`Push is off for ${queue}.`);
    },
  });
}
