import { messageOf, newRequestId } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { commandLine } from '../lib/format.js';
import { refresh } from '../lib/live.js';
import { button, copyButton } from './buttons.js';
import { form, valuesOf } from './forms.js';
import { notify } from './notices.js';

/** @import { Child } from '../lib/dom.js' */
/** @import { Values } from './forms.js' */

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {Child} content
 * @property {string} confirm The button's label. It names the object and the number.
 * @property {boolean} [danger] The action cannot be undone.
 * @property {(values: Values) => string[]} [command] The same action as arguments of `holdfast`.
 * @property {(values: Values, requestId: string) => unknown} action The id changes only with the
 *   input, so a second click after a lost answer does not repeat the action.
 */

/**
 * Opens a dialog that closes when its action succeeds, and returns its form.
 * @param {Question} question
 */
export function ask({ title, content, confirm, danger, command, action }) {
  const dialog = h('dialog', { 'aria-label': title });
  let requestId = newRequestId();
  const footer = h(
    'footer',
    { class: 'row' },
    button('Cancel', () => dialog.close()),
    command && copyButton('Copy command', () => commandLine(command(valuesOf(body)))),
    h('button', { class: danger ? 'danger' : 'primary' }, confirm),
  );
  /** @type {HTMLFormElement} */
  const body = form([h('h2', {}, title), content, footer], async (values) => {
    try {
      await action(values, requestId);
    } catch (error) {
      if (dialog.open) throw error;
      notify(messageOf(error), 'bad');
    }
    dialog.close();
    refresh('rearrange');
  });
  dialog.oninput = () => (requestId = newRequestId());
  dialog.onclose = () => dialog.remove();
  dialog.append(body);
  document.body.append(dialog);
  dialog.showModal();
  return body;
}
