// A manager has three days to decide. To answer, call hf.send(id, 'decision', 'yes').

import { ReceiveTimeout } from 'holdfast';

export default ({ ask }) => ({
  async expenses(job) {
    await job.step('ask', () => ask(job.data));
    try {
      return await job.receive('decision', { timeout: '3d' });
    } catch (error) {
      if (error instanceof ReceiveTimeout) return 'no answer';
      throw error;
    }
  },
});
