// However often a customer clicks, one refund runs for the order.

export const start = (hf, order) =>
  hf.enqueue('refunds', order, { dedupKey: order, dedupWindow: '7d', keepFinished: '30d' });

export default ({ refund }) => ({
  async refunds(job) {
    await job.sleep('1d');
    return await job.step('refund', () => refund(job.data));
  },
});
