// Finds a job by its queue and dedup key.

import { call, ignoring } from '../lib/api.js';
import { box, h } from '../lib/dom.js';
import { typedName, visibleName } from '../lib/format.js';
import { once, viewSignal } from '../lib/live.js';
import { go, href } from '../lib/route.js';
import { banner, card, facts, heading, jobLink, link, note } from '../parts/elements.js';
import { field, form } from '../parts/forms.js';

/** @import { Params } from '../lib/route.js' */

/**
 * Undefined if no job has the key.
 * @param {string} queue
 * @param {string} dedup_key
 */
async function jobIdOf(queue, dedup_key) {
  const found = await call('Holdfast/Peek', {
    key: { queue, dedup_key },
    view: 'JOB_VIEW_BASIC',
    with_finished: true,
  }).catch(ignoring(404));
  return found?.job?.id;
}

/**
 * For a search: names the job that has the text as its key, or offers to look for one.
 * @param {string} key
 * @param {string} [queue]
 */
export function keyHint(key, queue) {
  const offer = note(link(href('key', { queue, key }), 'Look it up as a dedup key'));
  if (!queue) return offer;
  return once(async () => {
    // A text that is too long for a key is still a valid search.
    const id = await jobIdOf(queue, key).catch(ignoring(400, 403));
    return id ? banner('accent', 'Job ', jobLink(id), ' has this dedup key.') : offer;
  });
}

/**
 * @param {string} queue
 * @param {string} key
 */
function drawMiss(queue, key) {
  return [
    banner('muted', `No job in ${queue} has the key "`, h('bdi', {}, visibleName(key)), '".'),
    card(
      h(
        'p',
        {},
        "A key works only while the queue remembers it. That depends on the job's dedup scope:",
      ),
      facts({
        default: 'Until the dedup window has ended and the job has finished.',
        window:
          'Until the dedup window ends, even if the job still waits. A finished job is found only if it has a record.',
        waiting: 'Until the job is handed out.',
        done: 'Until the job finishes or is buried.',
      }),
      h('p', {}, link(href('find', { queue, text: key }), 'Search the bodies for this text')),
    ),
  ];
}

/** @param {Params} params */
export function keyView({ queue, key }) {
  const view = viewSignal();
  return [
    heading('Find a job by its dedup key'),
    form(
      box(
        'fields',
        field('Queue', 'queue', { value: queue, required: true, autofocus: !queue }),
        field('Dedup key', 'key', { value: key, required: true, autofocus: !key }),
        box('row', h('button', { class: 'primary' }, 'Open job')),
      ),
      (values) => go(href('key', { queue: values.queue.trim(), key: typedName(values.key, key) })),
    ),
    queue &&
      key &&
      once(async () => {
        const id = await jobIdOf(queue, key);
        if (!id) return drawMiss(queue, key);
        // It replaces this page in the history, so that Back does not lead forward again.
        if (!view.aborted) location.replace(href('job', { id }));
        return undefined;
      }),
  ];
}
