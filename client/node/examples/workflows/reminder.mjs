// A customer who has not signed after one day gets a reminder.

export default ({ remind }) => ({
  async contracts(job) {
    const signature = job.receive('signed');
    const { winner } = await job.first([signature, job.timer('1d')]);
    if (winner !== signature) await job.step('remind', () => remind(job.data));
    return await signature;
  },
});
