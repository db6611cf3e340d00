import { box } from '../lib/dom.js';
import { number, span } from '../lib/format.js';
import { chart } from './charts.js';

/**
 * The graphs of the last hour.
 * @param {Api.History} history
 */
export function historyCharts(history) {
  const times = history.unix_seconds.map((second) => new Date(second * 1000).toISOString());
  return box(
    'columns',
    chart(
      'Jobs per second',
      times,
      [
        { name: 'Enqueued', tone: 'accent', values: history.enqueued_per_second },
        { name: 'Deleted', tone: 'good', values: history.deleted_per_second },
        { name: 'Failed', tone: 'bad', values: history.failed_per_second },
      ],
      number,
    ),
    chart(
      'Backlog',
      times,
      [
        { name: 'Ready', tone: 'accent', values: history.ready },
        { name: 'Delayed', tone: 'muted', values: history.delayed },
        { name: 'Buried', tone: 'bad', values: history.buried },
      ],
      number,
    ),
    chart(
      'Oldest ready job',
      times,
      [{ name: 'Age', tone: 'warning', values: history.oldest_ready_seconds }],
      span,
    ),
  );
}
