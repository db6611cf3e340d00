// Results of actions. A success fades, and anything else stays until it is dismissed.

import { box, byId, h } from '../lib/dom.js';

const NOTICES_MAX = 3;
const SUCCESS_MS = 6_000;

/**
 * @param {string} message
 * @param {'good' | 'warning' | 'bad'} tone
 */
export function notify(message, tone = 'good') {
  const notices = byId('notices');
  const notice = box(`banner spread ${tone}`, h('p', {}, message));
  notice.append(h('button', { onclick: () => notice.remove() }, 'Dismiss'));
  notices.append(notice);
  if (notices.children.length > NOTICES_MAX) notices.firstChild?.remove();
  if (tone === 'good') setTimeout(() => notice.remove(), SUCCESS_MS);
}
