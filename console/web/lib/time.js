// Shows times by the node's clock, because the browser's clock may be wrong.

import { h } from './dom.js';
import { span } from './format.js';
import { preferences } from './preferences.js';

// Swedish dates have the order of ISO 8601.
const LOCAL = new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' });

let offsetMs = 0;

/** @param {string} [timestamp] The node's current time. */
export function setClock(timestamp) {
  if (timestamp) offsetMs = Date.parse(timestamp) - Date.now();
}

/** Milliseconds since 1970 on the node. */
export function now() {
  return Date.now() + offsetMs;
}

/**
 * @param {string} timestamp
 * @returns {Record<string, string>}
 */
function forms(timestamp) {
  const date = new Date(timestamp);
  const ago = Math.round((now() - date.getTime()) / 1000);
  const distance = ago < 0 ? `in ${span(-ago)}` : `${span(ago)} ago`;
  return {
    relative: ago === 0 ? 'just now' : distance,
    local: LOCAL.format(date),
    utc: `${date.toISOString().slice(0, 19).replace('T', ' ')} UTC`,
  };
}

/**
 * A time in the preferred form, with local time and UTC on hover.
 * @param {string} [timestamp]
 */
export function time(timestamp) {
  if (!timestamp) return undefined;
  const text = forms(timestamp);
  return h(
    'time',
    { datetime: timestamp, title: `${text.local} local\n${text.utc}` },
    text[preferences.time],
  );
}

/** Keeps relative times true in lists that do not reload. */
export function updateTimes() {
  for (const element of document.querySelectorAll('time')) {
    const text = forms(element.dateTime)[preferences.time];
    if (element.textContent !== text) element.textContent = text;
  }
}
