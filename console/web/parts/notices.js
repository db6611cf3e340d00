// Results of actions. A success fades, and anything else stays until it is dismissed.

import { box, byId, h } from '../lib/dom.js';
import { visibleText } from '../lib/format.js';
import { banner } from './elements.js';

const NOTICES_MAX = 3;
const SUCCESS_MS = 6_000;

/**
 * @param {string} message
 * @param {'good' | 'warning' | 'bad'} tone
 */
export function notify(message, tone = 'good') {
  const notices = byId('notices');
  const notice = box(`banner spread ${tone}`, h('p', { tabindex: 0 }, message));
  notice.append(h('button', { onclick: () => notice.remove() }, 'Dismiss'));
  notices.append(notice);
  if (notices.children.length > NOTICES_MAX)
    (notices.querySelector('.good:not(:last-child)') ?? notices.firstChild)?.remove();
  if (tone === 'good') setTimeout(() => notice.remove(), SUCCESS_MS);
}

/** @param {Api.CallWarning} warning */
function warningText({ code, message, queue }) {
  return visibleText(`Warning${queue && ` for ${queue}`}: ${message} [${code}]`);
}

/** @param {{warnings?: Api.CallWarning[]}} response */
export function warningBanners({ warnings = [] }) {
  return warnings.map((warning) => banner('warning', warningText(warning)));
}

/**
 * Shows the warnings that are not on screen yet. They share a notice, so none displaces another.
 * @param {Api.CallWarning[]} warnings
 */
export function notifyOfWarnings(warnings) {
  const shown = byId('notices').textContent;
  const texts = warnings.map(warningText).filter((text) => !shown.includes(text));
  if (texts.length > 0) notify(texts.join('\n\n'), 'warning');
}
