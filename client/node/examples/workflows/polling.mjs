// A bank has no webhooks, so the workflow asks for a transfer's status once a day.

export default ({ statusOf }) => ({
  async transfers(job) {
    for (let day = 0; day < 30; ++day) {
      const status = await job.step(`check-${day}`, () => statusOf(job.data), { attempts: 3 });
      if (status !== 'pending') return status;
      await job.sleep('1d');
    }
    return 'overdue';
  },
});
