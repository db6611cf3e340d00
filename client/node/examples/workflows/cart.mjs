// The first item opens a user's cart. It ends with a checkout, or after two idle days.

import { Item } from 'holdfast';

export function tell(hf, user, event) {
  const orEnqueue = new Item(user, { keepFinished: '30d' });
  return hf.send({ queue: 'carts', dedupKey: user }, 'event', event, { orEnqueue });
}

export default ({ order, remind }) => ({
  async carts(job) {
    const items = [];
    for (;;) {
      const next = job.receive('event');
      const { winner } = await job.first([next, job.timer('2d')]);
      if (winner !== next) return await job.step('remind', () => remind(job.data, items));
      const event = await next;
      if (event.checkout) return await job.step('order', () => order(job.data, items));
      items.push(event.add);
    }
  },
});
