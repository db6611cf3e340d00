// Turns a job into the texts of a form, and the edited texts into a change. The change has only
// what the user touched, so everything else keeps its exact bytes.

import { bodyText, decodeBody, encodeBody } from './body.js';
import { parseAttributes } from './filter.js';
import { parseCount } from './format.js';

/** @typedef {Pick<Api.Job, 'body' | 'omitted_body_bytes' | 'attributes' | 'priority'>} Editable */

/**
 * The body as a text area holds it, which is with LF only. Or why editing would damage it.
 * @param {Editable} job
 * @returns {{text?: string, newline?: string, obstacle?: string}}
 */
export function editableBody({ body, omitted_body_bytes }) {
  if (omitted_body_bytes > 0) return { obstacle: 'is too large for this form' };
  const exact = bodyText(decodeBody(body));
  if (exact === undefined) return { obstacle: 'is binary, or is not valid UTF-8' };
  const text = exact.replace(/\r\n?/g, '\n');
  const newline = text === exact ? '\n' : '\r\n';
  if (text.replaceAll('\n', newline) === exact) return { text, newline };
  return { obstacle: 'has line endings that this form would change' };
}

/**
 * The attributes that a line of NAME=VALUE can hold exactly.
 * @param {Editable} job
 */
export function editableAttributes({ attributes }) {
  const fits = (/** @type {string} */ text) => text === text.trim() && !/[\r\n]/.test(text);
  return Object.entries(attributes)
    .filter(([name, value]) => fits(name) && fits(value) && /^[^=]+$/.test(name))
    .sort();
}

/**
 * @param {Editable} job
 * @param {Record<string, string>} values
 * @returns {Api.Request<Api.EditJobRequest>}
 */
export function toChange(job, values) {
  const { text, newline = '' } = editableBody(job);
  const typed = text === undefined ? text : values.body.replaceAll('\r\n', '\n');
  const before = new Map(editableAttributes(job));
  const after = new Map(Object.entries(parseAttributes(values.attributes)));
  const priority = values.priority.trim() ? Number(parseCount(values.priority)) : job.priority;
  return {
    body: typed === text ? undefined : encodeBody(typed?.replaceAll('\n', newline) ?? ''),
    set_attributes: Object.fromEntries([...after].filter(([name, to]) => before.get(name) !== to)),
    remove_attributes: [...before.keys()].filter((name) => !after.has(name)),
    priority: priority === job.priority ? undefined : priority,
  };
}
