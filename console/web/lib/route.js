// The URL holds the state: #/VIEW?NAME=VALUE. Names of queues are values, so "/" and "+" are safe.

/** @typedef {Record<string, string | undefined>} Params */

/** @returns {{view: string, params: Params}} */
export function route() {
  const [, view = '', query = ''] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { view, params: Object.fromEntries(new URLSearchParams(query)) };
}

/**
 * @param {string} view
 * @param {Params} params Empty values are left out.
 */
export function href(view, params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) if (value) query.set(name, value);
  return `#/${view}${query.size > 0 ? '?' : ''}${query}`;
}

/**
 * The current URL with some parameters changed, on its first page unless `page` is among them.
 * @param {Params} changes
 */
export function hrefWith(changes) {
  const { view, params } = route();
  return href(view, { ...params, page: undefined, ...changes });
}

/** Draws the current view from scratch. */
export function reload() {
  dispatchEvent(new Event('hashchange'));
}

/** @param {string} target */
export function go(target) {
  if (target === location.hash) reload();
  else location.hash = target;
}
