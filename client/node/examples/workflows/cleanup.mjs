// A rented machine is returned, even if its workflow is cancelled, expires or fails.

export default ({ rent, giveBack }) => ({
  async trials(job) {
    job.onAbort('returns', job.data);
    await job.step('rent', () => rent(job.data));
    await job.sleep('3d');
    await job.call('returns', job.data);
  },
  returns: (job) => giveBack(job.data),
});
