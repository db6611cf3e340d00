// The frame of the page: navigation, search, keys and login.

import { call, messageOf } from './lib/api.js';
import { byId, h, revealCurrentTabs, show } from './lib/dom.js';
import { capitalize, visibleText } from './lib/format.js';
import { rowsNow, stopRegions, viewSignal } from './lib/live.js';
import { go, href, route } from './lib/route.js';
import { setClock, updateTimes } from './lib/time.js';
import { findGroup } from './actions/group_everywhere.js';
import { editSettings } from './actions/settings.js';
import { button } from './parts/buttons.js';
import { askAboutGuard } from './parts/dialog.js';
import { banner, heading, tab } from './parts/elements.js';
import { notifyOfWarnings } from './parts/notices.js';
import { batchesView, batchView } from './views/batches.js';
import { clusterView } from './views/cluster.js';
import { failuresView } from './views/failures.js';
import { findView, JOB_ID } from './views/find.js';
import { followUpsView } from './views/follow_ups.js';
import { groupView } from './views/group.js';
import { groupsView } from './views/groups.js';
import { jobView } from './views/job.js';
import { keyView } from './views/key.js';
import { loginView, readSession, sessionButton } from './views/login.js';
import { overviewView } from './views/overview.js';
import { placementView } from './views/placement.js';
import { queueView } from './views/queue.js';
import { queuesView } from './views/queues.js';
import { schedulesView, scheduleView } from './views/schedules.js';
import { tasksView } from './views/tasks.js';
import { tokensView } from './views/tokens.js';
import { transitView } from './views/transit.js';
import { workersView } from './views/workers.js';
import { workflowView } from './views/workflow.js';
import { workflowsView } from './views/workflows.js';

/** @import { Child } from './lib/dom.js' */
/** @import { Params } from './lib/route.js' */

const TIME_UPDATE_MS = 5_000;

/**
 * Views without a parent appear in the navigation. Their key is their initial by default.
 * @type {{name: string, draw: (params: Params) => Child, parent?: string, key?: string}[]}
 */
const VIEWS = [
  { name: 'overview', draw: overviewView },
  { name: 'queues', draw: queuesView },
  { name: 'groups', draw: groupsView },
  { name: 'workflows', draw: workflowsView, key: 'l' },
  { name: 'failures', draw: failuresView },
  { name: 'workers', draw: workersView },
  { name: 'schedules', draw: schedulesView },
  { name: 'batches', draw: batchesView },
  { name: 'tasks', draw: tasksView },
  { name: 'cluster', draw: clusterView },
  { name: 'queue', draw: queueView, parent: 'queues' },
  { name: 'job', draw: jobView, parent: 'queues' },
  { name: 'workflow', draw: workflowView, parent: 'workflows' },
  { name: 'group', draw: groupView, parent: 'groups' },
  { name: 'find', draw: findView, parent: 'queues' },
  { name: 'key', draw: keyView, parent: 'queues' },
  { name: 'follow-ups', draw: followUpsView, parent: 'queues' },
  { name: 'transit', draw: transitView, parent: 'queues' },
  { name: 'schedule', draw: scheduleView, parent: 'schedules' },
  { name: 'batch', draw: batchView, parent: 'batches' },
  { name: 'placement', draw: placementView, parent: 'cluster' },
  { name: 'tokens', draw: tokensView, parent: 'cluster' },
  { name: 'login', draw: loginView, parent: 'overview' },
];
const SECTIONS = VIEWS.filter(({ parent }) => !parent);

const search = h('input', {
  type: 'search',
  'aria-label': 'Find',
  placeholder: 'Job, queue, group  /',
});
let loginNeeded = false;
let previousKey = '';

function drawView() {
  const { view, params } = route();
  const name = view || 'overview';
  const current = VIEWS.find((each) => each.name === name);
  const main = byId('view');
  stopRegions();
  document.querySelector('dialog')?.close();
  document.title = visibleText(`${params.id ?? params.queue ?? capitalize(name)} · Holdfast`);
  show(
    byId('views'),
    SECTIONS.map(({ name: each }) =>
      tab(href(each), capitalize(each), each === (current?.parent ?? name)),
    ),
  );
  revealCurrentTabs(byId('views'));
  try {
    show(
      main,
      loginNeeded ? loginView() : (current?.draw(params) ?? heading('There is no such page')),
    );
  } catch (error) {
    show(main, banner('bad', messageOf(error)));
  }
  const first = [...main.querySelectorAll('input')].find((each) => loginNeeded || each.autofocus);
  (first ?? main).focus({ preventScroll: true });
  scrollTo(0, 0);
}

/**
 * Tenants often have numbers for names, so this opens the job only if no group can be meant.
 * @param {string} text
 * @param {string} [queue]
 */
async function findNumber(text, queue) {
  const view = viewSignal();
  const found = await findGroup(text).catch(() => undefined);
  const isOnlyJob = found?.isComplete && found.groups.length === 0;
  if (!view.aborted) go(isOnlyJob ? href('job', { id: text }) : href('find', { text, queue }));
}

/** @param {SubmitEvent} event */
function find(event) {
  event.preventDefault();
  const text = search.value.trim();
  search.value = '';
  const [, queue = route().params.queue, key] = /^(?:(\S+)\s+)?key:\s*(.+)$/i.exec(text) ?? [];
  const [, name] = /^group:\s*(.+)$/i.exec(text) ?? [];
  if (name) go(href('group', { name }));
  else if (key) go(href('key', { queue, key }));
  else if (JOB_ID.test(text)) void findNumber(text, queue);
  else if (text) go(href('find', { text, queue }));
}

/** @param {number} step */
function focusRow(step) {
  const rows = [...document.querySelectorAll('tbody tr:not([inert]):has(a)')];
  const current = rows.findIndex((row) => row.contains(document.activeElement));
  rows[current + step]?.querySelector('a')?.focus();
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  const { key, target } = event;
  const typing =
    target instanceof Element &&
    target.closest('input:not([type=checkbox]), textarea, select, dialog');
  if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
  const section =
    previousKey === 'g' && SECTIONS.find((each) => (each.key ?? each.name[0]) === key);
  previousKey = section ? '' : key;
  if (section) go(href(section.name));
  else if (key === '/') search.focus();
  else if (key === 'r') drawView();
  else if (key === 'j' || key === 'k') focusRow(key === 'j' ? 1 : -1);
  else if (key === '?') editSettings();
  else return;
  event.preventDefault();
}

// Without an answer, the views show the error, and their first 401 asks for the login.
const session = await readSession().catch(() => undefined);
loginNeeded = Boolean(session?.required && !session.authenticated);
show(
  byId('tools'),
  h('form', { role: 'search', onsubmit: find }, search),
  button('Settings', editSettings),
  session && sessionButton(session),
);
addEventListener('hashchange', drawView);
addEventListener('keydown', onKey);
addEventListener('resize', () => revealCurrentTabs(document));
addEventListener('warnings', (event) =>
  notifyOfWarnings(/** @type {CustomEvent} */ (event).detail),
);
addEventListener('guard', (event) => askAboutGuard(/** @type {CustomEvent} */ (event).detail));
addEventListener('unauthenticated', () => {
  if (loginNeeded) return;
  loginNeeded = true;
  drawView();
});
setInterval(() => rowsNow() === 'rearrange' && updateTimes(), TIME_UPDATE_MS);
drawView();
if (!loginNeeded) {
  setClock((await call('Manage/GetOverview', { max_problems: 1 }).catch(() => undefined))?.time);
  updateTimes();
}
