import { messageOf, newRequestId, outcomeUnknown } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { commandLine, visibleText } from '../lib/format.js';
import { refreshAfterAction } from '../lib/live.js';
import { button, copyButton } from './buttons.js';
import { field, form, valuesOf } from './forms.js';
import { notify } from './notices.js';

/** @import { Child } from '../lib/dom.js' */
/** @import { Values } from './forms.js' */

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {Child} content
 * @property {string} confirm The button's label. It names the object and the number.
 * @property {string} [dismiss] The other button's label, where "Cancel" would be ambiguous.
 * @property {boolean} [danger] The action cannot be undone.
 * @property {string} [queueToType] The user must type this name to confirm.
 * @property {(values: Values) => string[]} [command] The same action as arguments of `holdfast`.
 * @property {(values: Values, requestId: string) => unknown} action After a lost answer, a second
 *   click has the same id, so it does not repeat the action.
 */

/**
 * Opens a dialog that closes when its action succeeds, and returns its form.
 * @param {Question} question
 */
export function ask({ title, content, confirm, dismiss, danger, queueToType, command, action }) {
  const dialog = h('dialog', { 'aria-label': title });
  let requestId = newRequestId();
  const footer = h(
    'footer',
    { class: 'row' },
    button(dismiss ?? 'Cancel', () => dialog.close()),
    command && copyButton('Copy command', () => commandLine(command(valuesOf(body)))),
    h('button', { class: danger ? 'danger' : 'primary' }, confirm),
  );
  const check =
    queueToType && field("Type the queue's name to confirm", 'typed', { required: true });
  /** @type {HTMLFormElement} */
  const body = form([h('h2', {}, title), content, check, footer], async (values) => {
    if (check && values.typed.trim() !== queueToType) {
      throw new Error(`The name does not match "${queueToType}".`);
    }
    try {
      await action(values, requestId);
    } catch (error) {
      // The server would replay its refusal for the same id.
      if (!outcomeUnknown(error)) requestId = newRequestId();
      if (dialog.open) throw error;
      notify(messageOf(error), 'bad');
    }
    dialog.close();
    refreshAfterAction();
  });
  dialog.oninput = () => (requestId = newRequestId());
  dialog.onclose = () => dialog.remove();
  dialog.append(body);
  document.body.append(dialog);
  dialog.showModal();
  return body;
}

/**
 * Shows a guard's message, and reports whether the user goes ahead.
 * @param {{message: string, resolve: (goesAhead: boolean) => void}} guard
 */
export function askAboutGuard({ message, resolve }) {
  const body = ask({
    title: 'Go ahead anyway?',
    content: h('p', {}, visibleText(message)),
    confirm: 'Go ahead',
    dismiss: 'Back',
    danger: true,
    action: () => resolve(true),
  });
  body.parentElement?.addEventListener('close', () => resolve(false));
}
