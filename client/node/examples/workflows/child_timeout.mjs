// A render gets one day. After that it is cancelled, even while it runs.

import { ChildFailed } from 'holdfast';

export default ({ render }) => ({
  async films(job) {
    try {
      return await job.call('renders', job.data, { timeout: '1d', lease: '2d' });
    } catch (error) {
      if (error instanceof ChildFailed && error.outcome === 'timeout') return 'preview only';
      throw error;
    }
  },
  renders: (job) => render(job.signal),
});
