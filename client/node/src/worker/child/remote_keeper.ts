// Lets a workflow in a child process reach its rows through the worker.

import type { Job } from '../../job/job';
import type { StepKeeper, StepState } from '../../job/workflow/keeper';
import {
  type FromChild,
  type KeeperRequest,
  type KeeperResponse,
  unpackError,
} from './child_messages';
import { serializeExactly } from './exact_copy';

/** The requests that wait for the worker's response, by id. */
const waiting = new Map<number, (response: KeeperResponse) => void>();
let lastId = 0;

export function receiveResponse(response: KeeperResponse): void {
  waiting.get(response.id)?.(response);
  waiting.delete(response.id);
}

/** `given` as a text: why workflows cannot run. */
export function remoteKeeper(
  { encoder }: Job,
  given: StepState | string,
  send: (message: FromChild) => void,
): StepKeeper {
  const ask = (about: KeeperRequest['about']): Promise<KeeperResponse> =>
    new Promise((resolve) => {
      waiting.set(++lastId, resolve);
      send({ holdfast: 'keeper', id: lastId, about });
    });
  return {
    state() {
      if (typeof given === 'string') throw new Error(given);
      if (encoder.codec.encode !== serializeExactly) return given;
      throw new TypeError(
        "a workflow in a child process needs the worker's codec; export it as `codec` from the handler's module",
      );
    },
    async exchange(change) {
      const { error, news } = await ask(change);
      if (error !== undefined) throw unpackError(error);
      const { rows, ...times } = news as StepState;
      const state = Object.assign(this.state(), times);
      for (const row of rows) state.rows.push(row);
    },
    isLastAttempt: async () => Boolean((await ask('lastAttempt')).isLastAttempt),
    marked: (suspension) => send({ holdfast: 'suspended', suspension }),
  };
}
