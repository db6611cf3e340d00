import { box, h } from '../lib/dom.js';
import { hrefWith, route } from '../lib/route.js';
import { link, note } from './elements.js';

/** @import { Child } from '../lib/dom.js' */

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {Child} [head] Replaces the title in the table's head.
 * @property {(row: Row) => Child} cell
 * @property {'text' | `text ${'named' | 'body' | 'track'}` | 'number' | 'tight'} [kind] Only text
 *   wraps. On a phone, text has no title unless it is named.
 * @property {string} [sort] A link to the list in this column's order.
 */

/**
 * @template Row
 * @param {Column<Row>[]} columns
 * @param {Row[]} rows
 * @param {{key: (row: Row) => string, empty: Child}} options A key identifies a row across
 *   refreshes.
 */
export function table(columns, rows, { key, empty }) {
  const head = columns.map(({ title, head, kind, sort }) =>
    h(
      'th',
      { class: kind, scope: 'col', 'aria-sort': sort === hrefWith({}) && 'other' },
      sort ? link(sort, title) : (head ?? title),
    ),
  );
  const body = rows.map((row) => {
    const cells = columns.map(({ title, kind, cell }) =>
      h('td', { class: kind, 'data-label': title }, cell(row)),
    );
    return h('tr', { 'data-key': key(row) }, cells);
  });
  if (rows.length === 0)
    body.push(h('tr', {}, h('td', { class: 'empty', colspan: columns.length }, empty)));
  const element = h('table', {}, h('thead', {}, h('tr', {}, head)), h('tbody', {}, body));
  return box('list', box('table', element));
}

/**
 * Links to other pages. The cursor is the URL's parameter `page`, so Back goes one page back.
 * @param {Child} summary
 * @param {string} nextPage
 * @param {{label?: string, bound?: string}} options Later pages keep the first page's bound.
 */
export function pager(summary, nextPage, { label = 'Next page', bound } = {}) {
  const first = route().params.page && link(hrefWith({}), '← First page');
  const next = nextPage && link(hrefWith({ page: nextPage, bound }), `${label} →`);
  return box('spread', note(summary), box('row', first, next));
}
