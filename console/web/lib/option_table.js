// Generated from queue/model/option_table.h by tools/options/generate.py. Do not edit.

/**
 * @typedef {object} Option
 * @property {string} name
 * @property {'duration' | 'count' | 'bool' | 'choice' | 'text' | 'retry' | 'rate'} kind
 * @property {string} [label]
 * @property {string[]} [words] Of a choice.
 * @property {string} [prefix] Of a choice's values in the API.
 */

/** @type {Option[]} In the order of the form. */
export const OPTIONS = [
  {
    name: 'max_rate',
    kind: 'rate',
  },
  {
    name: 'max_reserved',
    kind: 'count',
    label: 'Max reserved jobs',
  },
  {
    name: 'max_jobs',
    kind: 'count',
    label: 'Max jobs',
  },
  {
    name: 'max_bytes',
    kind: 'count',
    label: 'Max bytes',
  },
  {
    name: 'alert_age',
    kind: 'duration',
    label: 'Alert age',
  },
  {
    name: 'default_lease',
    kind: 'duration',
    label: 'Lease',
  },
  {
    name: 'dedup_window',
    kind: 'duration',
    label: 'Dedup window',
  },
  {
    name: 'ttl',
    kind: 'duration',
    label: 'Time to live',
  },
  {
    name: 'expiry_action',
    kind: 'choice',
    label: 'On expiry',
    words: ['bury', 'delete'],
    prefix: 'EXPIRY_ACTION_',
  },
  {
    name: 'group_max_reserved',
    kind: 'count',
    label: 'Max reserved jobs per group',
  },
  {
    name: 'group_failure',
    kind: 'choice',
    label: 'When a job of a group fails',
    words: ['next', 'wait', 'stop'],
    prefix: 'GROUP_FAILURE_',
  },
  {
    name: 'group_max_rate',
    kind: 'rate',
  },
  {
    name: 'group_runs',
    kind: 'bool',
    label: 'Runs of one group',
  },
  {
    name: 'dead_letter_queue',
    kind: 'text',
    label: 'Dead letter queue',
  },
  {
    name: 'dead_letter_must_exist',
    kind: 'bool',
    label: 'Dead letter queue must exist',
  },
  {
    name: 'dead_letter_chain',
    kind: 'bool',
    label: 'Pass on dead letters',
  },
  {
    name: 'cancel_mode',
    kind: 'choice',
    label: 'When a cancel ends a running job',
    words: ['now', 'wait', 'auto'],
    prefix: 'CANCEL_MODE_',
  },
  {
    name: 'back_after_attempts',
    kind: 'count',
    label: 'To the back after attempts',
  },
  {
    name: 'group_balance',
    kind: 'count',
    label: 'Reserved jobs at which a group yields',
  },
  {
    name: 'group_max_jobs',
    kind: 'count',
    label: 'Max jobs of each group',
  },
  {
    name: 'keep_finished',
    kind: 'duration',
    label: 'Keep finished jobs for',
  },
  {
    name: 'keep_finished_max_jobs',
    kind: 'count',
    label: 'Max finished jobs',
  },
  {
    name: 'keep_finished_max_bytes',
    kind: 'count',
    label: 'Max bytes of finished jobs',
  },
  {
    name: 'retry_policy',
    kind: 'retry',
  },
];
