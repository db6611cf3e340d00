// One job filter in its three forms: the URL's parameters, the API's message and command-line flags.
// The parameter `group` is a failure group, and `job_group` is the group that a job names.

import { encodeBody } from './body.js';
import { parseCount } from './format.js';

/** @import { Params } from './route.js' */

export const STATES = /** @type {const} */ (['ready', 'delayed', 'reserved', 'buried']);

/** @param {string} state One of STATES, or "finished". */
export function apiState(state) {
  return /** @type {Api.JobState} */ (`JOB_STATE_${state.toUpperCase()}`);
}

/**
 * Parses lines of NAME=VALUE.
 * @param {string} text
 * @returns {Record<string, string>}
 */
export function parseAttributes(text) {
  const lines = text.split(/\r?\n/).filter((line) => line.trim());
  return Object.fromEntries(
    lines.map((line) => {
      const equals = line.indexOf('=');
      if (equals < 1) throw new Error(`"${line}" is not an attribute. Write it as NAME=VALUE.`);
      return [line.slice(0, equals).trim(), line.slice(equals + 1).trim()];
    }),
  );
}

/**
 * @param {Params} params
 * @returns {Api.Request<Api.JobFilter>}
 */
export function jobFilter({
  attribute = '',
  body = '',
  prefix = '',
  failures = '',
  error,
  group,
  job_group,
  batch,
  bound,
  outcome,
  suspended,
}) {
  return {
    attributes: parseAttributes(attribute),
    body_contains: encodeBody(body),
    body_prefix: encodeBody(prefix),
    min_failures: Number(parseCount(failures)),
    error_contains: error,
    error_group: group,
    group: job_group,
    batch,
    bound,
    suspended: suspended ? true : undefined,
    outcome: outcome
      ? /** @type {Api.JobOutcome} */ (`JOB_OUTCOME_${outcome.toUpperCase()}`)
      : undefined,
  };
}

/**
 * The values of `--match`.
 * @param {Params} params
 */
export function matches(params) {
  const names = ['error', 'body', 'prefix', 'failures', 'group'].filter((name) => params[name]);
  const attributes = Object.entries(parseAttributes(params.attribute ?? ''));
  return [
    ...names.map((name) => `${name}=${params[name]}`),
    ...(params.job_group ? [`job-group=${params.job_group}`] : []),
    ...(params.batch ? [`batch=${params.batch}`] : []),
    ...attributes.map(([name, value]) => `attribute.${name}=${value}`),
  ];
}
