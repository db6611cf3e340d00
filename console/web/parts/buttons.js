import { messageOf } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { notify } from './notices.js';

/**
 * A button that ignores clicks while its action runs, and shows the action's error.
 * @param {string} label
 * @param {() => unknown} action
 * @param {'primary' | 'danger'} [kind]
 */
export function button(label, action, kind) {
  /** @param {MouseEvent & {currentTarget: Element}} event */
  async function onclick({ currentTarget }) {
    if (currentTarget.ariaBusy) return;
    currentTarget.ariaBusy = 'true';
    try {
      await action();
    } catch (error) {
      notify(messageOf(error), 'bad');
    } finally {
      currentTarget.ariaBusy = null;
    }
  }
  return h('button', { type: 'button', class: kind, 'data-key': label, onclick }, label);
}

/**
 * navigator.clipboard is missing without HTTPS.
 * @param {string} text
 */
function copyBySelection(text) {
  const focused = document.activeElement;
  const area = h('textarea', { class: 'offscreen' }, text);
  (document.querySelector('dialog[open]') ?? document.body).append(area);
  area.select();
  const copied = document.execCommand('copy');
  area.remove();
  if (focused instanceof HTMLElement) focused.focus();
  if (!copied) throw new Error('The browser refused to copy. Select the text instead.');
}

/**
 * @param {string} label
 * @param {() => string | Promise<string>} read
 */
export function copyButton(label, read) {
  return button(label, async () => {
    const text = await read();
    if (navigator.clipboard) await navigator.clipboard.writeText(text);
    else copyBySelection(text);
    notify('Copied.');
  });
}
