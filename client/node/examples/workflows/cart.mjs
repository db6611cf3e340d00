// The first item opens a user's cart. It empties at a checkout, or after two idle days.

import { Item } from 'holdfast';

export function tell(hf, user, event) {
  const orEnqueue = new Item(user);
  return hf.send({ queue: 'carts', dedupKey: user }, 'event', event, { orEnqueue });
}

export default ({ order, remind }) => ({
  async carts(job) {
    const items = [];
    let event = await job.receive('event');
    while (event?.add) {
      items.push(event.add);
      const next = job.receive('event');
      const { winner } = await job.first([next, job.timer('2d')]);
      event = winner === next ? await next : undefined;
    }
    if (event?.checkout) await job.step('order', () => order(job.data, items));
    else await job.step('remind', () => remind(job.data, items));
    // A return would drop an item that arrives during the last step. A restart keeps it.
    return job.restart(job.data);
  },
});
