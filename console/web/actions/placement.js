// Changes the placement of shards. Each change shows its dry run before it asks to confirm.

import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { bytes, exactSpan, parseDuration, plural } from '../lib/format.js';
import { button } from '../parts/buttons.js';
import { ask } from '../parts/dialog.js';
import { banner, note } from '../parts/elements.js';
import { choice, field } from '../parts/forms.js';
import { MOVE_COLUMNS } from '../parts/moves.js';
import { notify } from '../parts/notices.js';
import { table } from '../parts/table.js';

const MOVES_LISTED_MAX = 50;

/**
 * @param {string} name Of the change. It is the title, and the label of the button.
 * @param {string[]} command
 * @param {(dryRun: boolean) => Promise<Api.PlacementOutcome>} change
 */
async function preview(name, command, change) {
  const { moves, bytes: size, warnings } = await change(true);
  const listed = moves.slice(0, MOVES_LISTED_MAX);
  ask({
    title: `${name}?`,
    content: [
      warnings.map((warning) => banner('warning', warning)),
      moves.length > 0 &&
        h('p', {}, `${plural(moves.length, 'move')} would copy about ${bytes(size)}.`),
      table(MOVE_COLUMNS, listed, {
        key: (move) => String(listed.indexOf(move)),
        empty: 'No shard would move now.',
      }),
      listed.length < moves.length && note(`These are the first ${listed.length}.`),
    ],
    confirm: name,
    command: () => ['cluster', ...command],
    async action() {
      const outcome = await change(false);
      notify(`The placement has changed, with ${plural(outcome.moves.length, 'move')} to come.`);
    },
  });
}

/** @param {Api.PlacementPolicy} settings */
function editPlacement(settings) {
  const before = {
    replicas: String(settings.replicas || 'all'),
    repair: exactSpan(settings.repair_after),
    balance: settings.balance ? 'on' : 'off',
  };
  ask({
    title: 'Placement',
    content: [
      choice('Replicas of each shard', 'replicas', { 3: '3', 5: '5', all: 'All' }, before.replicas),
      field('Repair after', 'repair', {
        value: before.repair,
        required: true,
        hint: 'How long a node may be down before its replicas are rebuilt elsewhere.',
      }),
      choice('Balance', 'balance', { on: 'On', off: 'Off' }, before.balance),
    ],
    confirm: 'Preview',
    action({ replicas, repair, balance }) {
      // Only what the user changed is sent, so that another operator's change stays.
      /** @type {Api.Request<Api.UpdatePlacementRequest>} */
      const request = {};
      const command = ['set'];
      if (replicas !== before.replicas) {
        request.replicas = Number(replicas) || 0;
        command.push('--replicas', replicas);
      }
      if (repair !== before.repair) {
        request.repair_after = parseDuration(repair);
        command.push('--repair-after', request.repair_after ?? '');
      }
      if (balance !== before.balance) {
        request.balance = balance === 'on';
        command.push('--balance', balance);
      }
      if (command.length === 1) throw new Error('Change a setting first.');
      return preview('Change the placement', command, (dry_run) =>
        call('Placement/UpdatePlacement', { ...request, dry_run }),
      );
    },
  });
}

/** @param {Api.ShardPlacement} shard */
function pinShard({ shard, voters }) {
  ask({
    title: `Pin shard ${shard}`,
    content: field('Nodes', 'nodes', {
      value: voters.join(', '),
      required: true,
      hint: 'One node for each replica. A repair overrides the pin.',
    }),
    confirm: 'Preview',
    action(values) {
      const nodes = values.nodes.split(/[\s,]+/).filter(Boolean);
      if (nodes.length === 0 || !nodes.every((node) => /^[1-9]\d*$/.test(node)))
        throw new Error(`"${values.nodes}" is not a list of node ids. Write it like 1, 4, 7.`);
      return preview(`Pin shard ${shard}`, ['place', String(shard), nodes.join(',')], (dry_run) =>
        call('Placement/PinShard', { shard, nodes, dry_run }),
      );
    },
  });
}

/** @param {Api.PlacementPolicy} settings */
export function editPlacementButton(settings) {
  return button('Edit placement', () => editPlacement(settings));
}

/** @param {Api.NodePlacement} node */
export function drainButton({ node_id, draining: undo }) {
  const name = undo ? `End the drain of node ${node_id}` : `Drain node ${node_id}`;
  return button(undo ? 'End drain' : 'Drain', () =>
    preview(name, ['drain', node_id, ...(undo ? ['--undo'] : [])], (dry_run) =>
      call('Placement/DrainNode', { node_id, undo, dry_run }),
    ),
  );
}

/** @param {Api.ShardPlacement} placed */
export function pinButton(placed) {
  const { shard, pinned } = placed;
  if (pinned.length === 0) return button('Pin', () => pinShard(placed));
  return button('Unpin', () =>
    preview(`Unpin shard ${shard}`, ['place', String(shard), 'any'], (dry_run) =>
      call('Placement/PinShard', { shard, dry_run }),
    ),
  );
}
