// A provider's webhook may come before the workflow waits for it, and may come twice.

export const onWebhook = (hf, event) =>
  hf.send(event.reference, 'paid', event.amount, { messageId: event.id });

export default ({ startPayment }) => ({
  async payments(job) {
    await job.step('start', () => startPayment(job.id));
    let paid = 0;
    while (paid < job.data.price) paid += await job.receive('paid');
    return paid;
  },
});
