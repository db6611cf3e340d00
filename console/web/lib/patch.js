// Updates elements in place, so that a refresh keeps focus, selected text and scroll positions.

const HANDLERS = ['onclick', 'onpointermove', 'onpointerleave'];
// The user's actions set these, so fresh elements never have them.
const KEPT_ATTRIBUTES = ['open', 'aria-busy'];

/** @typedef {'hold' | 'rearrange'} Rows Whether table rows may move. */

/**
 * @param {Element} old
 * @param {Element} fresh
 */
function patchAttributes(old, fresh) {
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name) && !KEPT_ATTRIBUTES.includes(name)) old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const name of HANDLERS) Reflect.set(old, name, Reflect.get(fresh, name));
}

/**
 * Updates the cells of the rows on screen, and only announces new rows.
 * @param {HTMLTableSectionElement} old
 * @param {HTMLTableSectionElement} fresh
 */
function patchHeldRows(old, fresh) {
  const unseen = new Map([...fresh.rows].map((row) => [row.dataset.key, row]));
  for (const row of old.rows) {
    const update = unseen.get(row.dataset.key);
    if (update) patch(row, update, 'hold');
    else row.inert = true;
    unseen.delete(row.dataset.key);
  }
  unseen.delete(undefined); // the row that says "empty"
  if (unseen.size > 0) old.closest('.list')?.setAttribute('data-pending', `${unseen.size} new`);
}

/**
 * Makes `old` equal to `fresh`, which it takes apart.
 * @param {ChildNode} old
 * @param {ChildNode} fresh
 * @param {Rows} rows
 */
export function patch(old, fresh, rows) {
  if (!(old instanceof Element && fresh instanceof Element)) {
    if (!old.isEqualNode(fresh)) old.replaceWith(fresh);
    return;
  }
  // A focused button must never turn into another action, or into the button of another row.
  if (
    old.tagName !== fresh.tagName ||
    old.getAttribute('data-key') !== fresh.getAttribute('data-key')
  ) {
    old.replaceWith(fresh);
    return;
  }
  patchAttributes(old, fresh);
  if (rows === 'hold' && old instanceof HTMLTableSectionElement && !old.querySelector('.empty')) {
    patchHeldRows(old, /** @type {HTMLTableSectionElement} */ (fresh));
    return;
  }
  const before = [...old.childNodes];
  const after = [...fresh.childNodes];
  after.forEach((child, i) => (before[i] ? patch(before[i], child, rows) : old.append(child)));
  for (const child of before.slice(after.length)) child.remove();
}
