// Builds elements. A string always becomes a text node, never markup. Its direction controls are
// spelled out, so that no user's text can reorder the page.

import { visibleText } from './format.js';

/** @typedef {Node | string | false | null | undefined | Children} Child */
/** @typedef {Child[]} Children */
/**
 * @typedef {Record<string, string | number | boolean | undefined | ((event: never) => unknown)>}
 *   Attributes
 */

/**
 * @param {Child} child
 * @returns {(Node | string)[]}
 */
export function flatten(child) {
  if (Array.isArray(child)) return child.flatMap(flatten);
  return child ? [child] : [];
}

/** @param {Child} child */
function visible(child) {
  return flatten(child).map((each) => (typeof each === 'string' ? visibleText(each) : each));
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Child} children
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Reflect.set(element, name, value);
    else if (value === true) element.setAttribute(name, '');
    else if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  // The text in a text area is its value, which must stay exact.
  element.append(...(element.localName === 'textarea' ? flatten(children) : visible(children)));
  return element;
}

/**
 * Creates an HTML element. Attributes that are functions become event handlers.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {Children} children
 */
export function h(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/**
 * @param {'svg' | 'path' | 'rect' | 'line' | 'text' | 'title'} tag
 * @param {Attributes} attributes
 * @param {Children} children
 */
export function svg(tag, attributes, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/**
 * @param {string} classes
 * @param {Children} children
 */
export function box(classes, ...children) {
  return h('div', { class: classes }, children);
}

/**
 * @param {Element} parent
 * @param {Children} children
 */
export function show(parent, ...children) {
  parent.replaceChildren(...visible(children));
}

/** @param {string} id */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`The page has no element #${id}.`);
  return element;
}

/**
 * Scrolls each row of tabs that is too wide for the screen to its current tab.
 * @param {ParentNode} root
 */
export function revealCurrentTabs(root) {
  for (const tab of root.querySelectorAll('nav > [aria-current]')) {
    const row = /** @type {Element} */ (tab.parentElement);
    const [inner, outer] = [tab, row].map((each) => each.getBoundingClientRect());
    row.scrollLeft += inner.left - outer.left - (outer.width - inner.width) / 2;
  }
}
