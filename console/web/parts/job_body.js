// What a job carries: its body, its attributes and its result.

import { bodyText, decodeBody, hex, indentJson } from '../lib/body.js';
import { box, h } from '../lib/dom.js';
import { bytes, shorten } from '../lib/format.js';
import { badge, banner, facts, note } from './elements.js';

const ATTRIBUTES_SHOWN = 3;
const ATTRIBUTE_LENGTH_MAX = 40;
const TYPED_BASE64_SHOWN = 1024;

/**
 * @param {string | undefined} text Undefined for binary data.
 * @param {boolean} cut
 */
function preview(text, cut) {
  return text === undefined ? note('Binary') : h('code', {}, text, cut && '…');
}

/**
 * The start of a body, for a table.
 * @param {{body: string, omitted_body_bytes: number}} job
 */
export function bodyPreview({ body, omitted_body_bytes }) {
  const cut = omitted_body_bytes > 0;
  return preview(bodyText(decodeBody(body), { cut }), cut);
}

/** @param {{body: string, omitted_body_bytes?: number}} job */
export function bodyBlock({ body, omitted_body_bytes = 0 }) {
  if (!body) return note('The body is empty.');
  const data = decodeBody(body);
  const text = bodyText(data, { cut: omitted_body_bytes > 0 });
  return h('pre', { tabindex: 0 }, text === undefined ? hex(data) : indentJson(text));
}

/**
 * Decodes only the start of the value, which may be as large as a body.
 * @param {Api.TypedAttribute} attribute
 */
function describeTyped({ name, type, value }) {
  const cut = value.length > TYPED_BASE64_SHOWN;
  const data = decodeBody(value.slice(0, TYPED_BASE64_SHOWN));
  const text = /^Binary(\.|$)/.test(type) ? undefined : bodyText(data, { cut });
  const shown = text ?? hex(data);
  return cut
    ? { name, text: `${shown}…`, type: `${type}, ${bytes((value.length / 4) * 3)}` }
    : { name, text: shown, type };
}

/**
 * Sorted, because the order of a map differs from one answer to the next.
 * @param {Api.Job} job
 */
function attributesOf({ attributes, typed_attributes = [] }) {
  return Object.entries(attributes)
    .map(([name, text]) => ({ name, text, type: '' }))
    .concat(typed_attributes.map(describeTyped))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * All attributes, with their types. Undefined without any.
 * @param {Api.Job} job
 */
export function attributeFacts(job) {
  const all = attributesOf(job).map(({ name, text, type }) => [name, [text, type && note(type)]]);
  return all.length > 0 ? facts(Object.fromEntries(all)) : undefined;
}

/**
 * The first attributes, for a table. Undefined without any.
 * @param {Api.Job} job
 */
export function attributesPreview(job) {
  const all = attributesOf(job);
  if (all.length === 0) return undefined;
  const part = (/** @type {string} */ text) => h('bdi', {}, shorten(text, ATTRIBUTE_LENGTH_MAX));
  return box(
    '',
    all
      .slice(0, ATTRIBUTES_SHOWN)
      .map(({ name, text }) =>
        box('attribute', h('code', {}, h('span', { class: 'muted' }, part(name), '='), part(text))),
      ),
    all.length > ATTRIBUTES_SHOWN && note(`and ${all.length - ATTRIBUTES_SHOWN} more`),
  );
}

/**
 * Undefined for binary data. A result that is declared as text stays text, even with the escape
 * sequences of a command's output.
 * @param {Api.WorkResult} result
 */
export function resultText({ value, format, omitted_bytes }) {
  const data = decodeBody(value);
  const cut = omitted_bytes > 0;
  return /_(TEXT|JSON|LOST)$/.test(format)
    ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(data, { stream: cut })
    : bodyText(data, { cut });
}

/**
 * The start of a result, for a table. Undefined without one.
 * @param {{end?: {result?: Api.WorkResult}}} job
 */
export function resultPreview({ end }) {
  const result = end?.result;
  if (!result) return undefined;
  if (result.format === 'RESULT_FORMAT_LOST') return badge('lost', 'warning');
  return preview(resultText(result), result.omitted_bytes > 0);
}

/** @param {Api.WorkResult} result */
export function resultBlock(result) {
  const text = resultText(result);
  if (result.format === 'RESULT_FORMAT_LOST')
    return banner('warning', 'The job is done, but its result was lost: ', text);
  if (!result.value) return note('The result is empty.');
  const shown = text && result.format === 'RESULT_FORMAT_JSON' ? indentJson(text) : text;
  return h('pre', { tabindex: 0 }, shown ?? hex(decodeBody(result.value)));
}
