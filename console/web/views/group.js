// One group, such as a tenant, in all queues.

import { findGroup, pauseEverywhere } from '../actions/group_everywhere.js';
import { ApiError } from '../lib/api.js';
import { box, show } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { live } from '../lib/live.js';
import { href } from '../lib/route.js';
import { button } from '../parts/buttons.js';
import { groupName, heading, link, note, subheading } from '../parts/elements.js';
import { groupTable, jobsOf } from './groups.js';

const ROWS_MAX = 100;
const NAME_BYTES_MAX = 128;

/**
 * @param {string} name
 * @param {typeof heading} title
 * @param {string} [empty] Without this text, a group that does not exist shows only a link.
 */
function groupPanel(name, title, empty) {
  const report = box('stack');
  report.hidden = true;
  const action = (/** @type {'Pause' | 'Resume'} */ verb) =>
    button(`${verb} in all queues`, () =>
      pauseEverywhere(name, verb, (content) => {
        show(report, content);
        report.hidden = false;
        report.scrollIntoView({ block: 'nearest' });
      }),
    );
  async function draw() {
    const { groups, gaps, isComplete } = await findGroup(name);
    if (groups.length === 0 && !empty) {
      return note(
        !isComplete && 'Not all queues could be searched for a group of this name. ',
        link(href('group', { name }), 'Open it as a group that has no jobs now'),
      );
    }
    const paused = groups.filter(({ overrides }) => overrides?.paused).length;
    const jobs = groups.reduce((sum, group) => sum + jobsOf(group), 0);
    const largest = groups.sort((a, b) => jobsOf(b) - jobsOf(a)).slice(0, ROWS_MAX);
    return [
      title(['Group ', groupName(name)], paused > 0 && action('Resume'), action('Pause')),
      gaps(),
      groupTable(largest, { omit: 'Group', empty }),
      note(
        `${plural(jobs, 'job')} in ${plural(groups.length, 'queue')}`,
        paused > 0 && `, paused in ${plural(paused, 'queue')}`,
        groups.length > ROWS_MAX && `. Only the ${ROWS_MAX} largest are shown`,
      ),
    ];
  }
  /** @param {unknown} error */
  function explain(error) {
    // The rest of a search still works.
    if (empty || !(error instanceof ApiError)) throw error;
    return note(`Could not search the groups. ${error.message}`);
  }
  return [live(() => draw().catch(explain)), report];
}

/**
 * For a search: the group with exactly this name, if there is one.
 * @param {string} text
 */
export function groupMatch(text) {
  const isName = text && new TextEncoder().encode(text).length <= NAME_BYTES_MAX;
  return isName && groupPanel(text, subheading);
}

/** @param {import('../lib/route.js').Params} params */
export function groupView({ name }) {
  if (!name) return heading('There is no such page');
  return groupPanel(name, heading, 'No queue that you may inspect has a group of this name.');
}
