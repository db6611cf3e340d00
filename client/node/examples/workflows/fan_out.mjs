// Upgrades all servers, two at a time. Each one gets some days to prove itself.

export default ({ upgrade }) => ({
  rollouts: (job) => job.map('upgrades', job.data, { key: ({ host }) => host, concurrency: 2 }),
  async upgrades(job) {
    await job.step('upgrade', () => upgrade(job.data.host));
    await job.sleep(job.data.trial);
    return job.data.host;
  },
});
