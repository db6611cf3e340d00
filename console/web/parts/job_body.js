import { bodyText, decodeBody, hex, indentJson } from '../lib/body.js';
import { h } from '../lib/dom.js';
import { note } from './elements.js';

/**
 * The start of a body, for a table.
 * @param {Api.Job} job
 */
export function bodyPreview({ body, omitted_body_bytes }) {
  const cut = omitted_body_bytes > 0;
  const text = bodyText(decodeBody(body), { cut });
  return text === undefined ? note('Binary') : h('code', {}, text, cut && '…');
}

/** @param {{body: string, omitted_body_bytes?: number}} job */
export function bodyBlock({ body, omitted_body_bytes = 0 }) {
  if (!body) return note('The body is empty.');
  const data = decodeBody(body);
  const text = bodyText(data, { cut: omitted_body_bytes > 0 });
  return h('pre', { tabindex: 0 }, text === undefined ? hex(data) : indentJson(text));
}
