// An order passes through stages, and one stage is a workflow itself.

export default ({ charge, pack, ship }) => ({
  async orders(job) {
    const receipt = await job.step('charge', () => charge(job.stepKey('charge')));
    return { receipt, tracking: await job.call('shipments', job.data) };
  },
  async shipments(job) {
    const parcel = await job.call('packing', job.data);
    return await job.step('ship', () => ship(parcel, job.stepKey('ship')));
  },
  packing: (job) => pack(job.data),
});
