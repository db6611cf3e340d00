import { messageOf } from '../lib/api.js';
import { box, h, show } from '../lib/dom.js';
import { refresh } from '../lib/live.js';
import { go, hrefWith, route } from '../lib/route.js';

/** @import { Attributes, Child } from '../lib/dom.js' */
/** @typedef {Record<string, string>} Values The contents of a form's fields, by name. */

const TYPING_PAUSE_MS = 200;

let fieldCount = 0;

/**
 * @param {string} label
 * @param {HTMLElement} control
 * @param {string} [hint]
 */
function labeled(label, control, hint) {
  const id = (control.id = `field-${++fieldCount}`);
  if (hint) control.setAttribute('aria-describedby', `${id}-hint`);
  return box(
    'field',
    h('label', { for: id }, label),
    control,
    hint && h('small', { id: `${id}-hint` }, hint),
  );
}

/**
 * @param {string} label
 * @param {string} name
 * @param {Attributes & {hint?: string}} attributes
 */
export function field(label, name, { hint, ...attributes } = {}) {
  const literal = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' };
  return labeled(label, h('input', { name, ...literal, ...attributes }), hint);
}

/**
 * @param {string} label
 * @param {string} name
 * @param {string} [value]
 * @param {string} [hint]
 * @param {Attributes} [attributes]
 */
export function textArea(label, name, value, hint, attributes) {
  const area = h('textarea', { name, rows: 3, spellcheck: 'false', ...attributes }, value);
  return labeled(label, area, hint);
}

/**
 * @param {string} label
 * @param {string} name
 * @param {Record<string, string>} options Labels by value.
 * @param {string} [current]
 * @param {string} [hint]
 */
export function choice(label, name, options, current, hint) {
  const entries = Object.entries(options).map(([value, text]) =>
    h('option', { value, selected: value === current }, text),
  );
  return labeled(label, h('select', { name }, entries), hint);
}

/** @param {HTMLFormElement} element */
export function valuesOf(element) {
  return /** @type {Values} */ (Object.fromEntries(new FormData(element)));
}

/**
 * The fields that differ and their mask, so that saving keeps other people's changes.
 * @param {Record<string, unknown>} before
 * @param {Record<string, unknown>} after
 */
export function changes(before, after) {
  const changed = Object.fromEntries(
    Object.entries(after).filter(
      ([name, value]) => JSON.stringify(before[name]) !== JSON.stringify(value),
    ),
  );
  return { changed, update_mask: maskOf(changed) };
}

/**
 * Names each field of a message, also one that is undefined.
 * @param {object} message
 */
export function maskOf(message) {
  return Object.keys(message)
    .join()
    .replace(/_(.)/g, (_, letter) => letter.toUpperCase());
}

/**
 * A form that runs one submission at a time. After an error, it shows it and keeps the input.
 * @param {Child} content
 * @param {(values: Values) => unknown} submit
 */
export function form(content, submit) {
  const problem = h('p', { class: 'banner bad', role: 'alert' });
  const element = h('form', { class: 'stack' }, content);
  element.onsubmit = async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = 'true';
    problem.remove();
    try {
      await submit(valuesOf(element));
    } catch (error) {
      show(problem, messageOf(error));
      element.append(problem);
      problem.scrollIntoView({ block: 'nearest' });
    } finally {
      element.ariaBusy = null;
    }
  };
  return element;
}

/**
 * Returns an input handler that runs the action once typing pauses.
 * @param {() => unknown} action
 */
export function afterTyping(action) {
  let timer = 0;
  return () => {
    clearTimeout(timer);
    timer = window.setTimeout(action, TYPING_PAUSE_MS);
  };
}

/**
 * A box for the URL's parameter `search`. Regions must read it from `route()` at each load.
 * @param {string} label
 */
export function searchBox(label) {
  const input = h('input', {
    type: 'search',
    'aria-label': label,
    placeholder: label,
    maxlength: 200,
    value: route().params.search,
  });
  const reloadSoon = afterTyping(() => refresh('rearrange'));
  input.oninput = () => {
    history.replaceState(null, '', hrefWith({ search: input.value.trim() }));
    reloadSoon();
  };
  return input;
}

/**
 * A choice for the URL's parameter `order`.
 * @param {Record<string, string>} orders Labels by value.
 * @param {string} current
 */
export function orderBox(orders, current) {
  const options = Object.entries(orders).map(([value, label]) =>
    h('option', { value, selected: value === current }, label),
  );
  const select = h('select', { 'aria-label': 'Order' }, options);
  select.onchange = () => go(hrefWith({ order: select.value }));
  return select;
}
