// A web page shows how far a delivery has come.

export const statusOf = async (hf, id) => (await hf.getJob(id)).progress?.text;

export default () => ({
  async deliveries(job) {
    job.progress(0, 'unpaid');
    await job.receive('paid');
    job.progress(0.5, 'packing');
    await job.receive('packed');
    job.progress(1, 'shipped');
    await job.sleep('2d', 'complaints');
  },
});
