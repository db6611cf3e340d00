// Bills every 30 days until the customer cancels. Restarts drop the steps, so it can run for years.

export default ({ bill }) => ({
  async subscriptions(job) {
    const { month } = job.data;
    await job.step('bill', () => bill(month, job.stepKey('bill')));
    const cancel = job.receive('cancel');
    const { winner } = await job.first([cancel, job.timer('30d')]);
    return winner === cancel ? month : job.restart({ month: month + 1 });
  },
});
