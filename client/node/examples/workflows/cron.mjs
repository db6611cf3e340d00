// A daily report that can take longer than a day. No report starts while another is unfinished.

export const schedule = (hf, start) =>
  hf.putSchedule('reports', 'daily', null, { every: '1d', start, noOverlap: true });

export default ({ draft, publish }) => ({
  async reports(job) {
    await job.step('draft', draft);
    await job.sleep('36h', 'objections');
    await job.step('publish', publish);
  },
});
