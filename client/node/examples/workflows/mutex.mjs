// One migration at a time for each database. Enqueue each with its database as the `group`.

export const configure = (hf) => hf.updateQueue('migrations', { groupOrdered: true });

export default ({ expand, contract }) => ({
  async migrations(job) {
    await job.step('expand', () => expand(job.data));
    await job.sleep('1d');
    await job.step('contract', () => contract(job.data));
  },
});
