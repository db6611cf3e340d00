// Small elements that most views use.

import { box, h } from '../lib/dom.js';
import { visibleName } from '../lib/format.js';
import { href, hrefWith } from '../lib/route.js';

/** @import { Child, Children } from '../lib/dom.js' */
/** @typedef {'good' | 'warning' | 'bad' | 'accent' | 'muted'} Tone */

/**
 * @param {string} target
 * @param {Children} children
 */
export function link(target, ...children) {
  return h('a', { href: target }, children);
}

/** @param {string} queue */
export function queueLink(queue) {
  return link(href('queue', { queue }), queue);
}

/** @param {string} id */
export function jobLink(id) {
  return link(href('job', { id }), id);
}

/**
 * Isolated, so that a right-to-left name cannot reorder the text around it.
 * @param {string} name
 */
export function groupName(name) {
  return h('bdi', {}, visibleName(name));
}

/**
 * Links to a group's jobs in one state. Undefined without a group.
 * @param {string} queue
 * @param {string} state
 * @param {string} [name]
 */
export function groupLink(queue, state, name) {
  return name ? link(href('queue', { queue, state, job_group: name }), groupName(name)) : undefined;
}

/**
 * @param {string} text
 * @param {Tone} tone
 */
export function badge(text, tone) {
  return h('span', { class: `badge ${tone}` }, text);
}

/** @param {Children} children */
export function note(...children) {
  return h('small', {}, children);
}

/**
 * @param {Tone} tone
 * @param {Children} children
 */
export function banner(tone, ...children) {
  return h('p', { class: `banner ${tone}` }, children);
}

/**
 * @param {Child} title
 * @param {Children} actions
 */
export function heading(title, ...actions) {
  return box('spread', h('h1', {}, title), box('row', actions));
}

/**
 * @param {Child} title
 * @param {Children} actions
 */
export function subheading(title, ...actions) {
  return box('spread', h('h2', {}, title), box('row', actions));
}

/** @param {Children} children */
export function card(...children) {
  return box('card stack', children);
}

/**
 * Names with their values. It leaves out values that are undefined or false.
 * @param {Record<string, Child>} values
 */
export function facts(values) {
  const known = Object.entries(values).filter(
    ([, value]) => value !== undefined && value !== false,
  );
  return h(
    'dl',
    {},
    known.map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]),
  );
}

/**
 * @param {string} target
 * @param {Child} label
 * @param {boolean} current
 */
export function tab(target, label, current) {
  return h('a', { href: target, 'aria-current': current && 'page' }, label);
}

/**
 * The heading of a view that the parameter `queue` can restrict.
 * @param {string} title
 * @param {string | undefined} queue
 * @param {Children} actions
 */
export function scopedHeading(title, queue, ...actions) {
  if (!queue) return heading(title, actions);
  return heading(
    [title, ' in ', queueLink(queue)],
    link(hrefWith({ queue: undefined }), 'All queues'),
    actions,
  );
}
