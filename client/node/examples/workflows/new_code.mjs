// A deployment adds a check before an account is opened. Open accounts must not get it afterwards.

export const before = ({ open }) => ({
  async accounts(job) {
    await job.step('open', () => open(job.data));
    await job.sleep('2d');
  },
});

export default ({ check, open }) => ({
  async accounts(job) {
    if (job.patched('identity')) await job.step('check', () => check(job.data));
    await job.step('open', () => open(job.data));
    await job.sleep('2d');
  },
});
