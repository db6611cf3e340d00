// Books the carrier that quotes first. The other request is cancelled when the handler returns.

export default ({ quote, book }) => ({
  async parcels(job) {
    const quotes = job.data.map((carrier) => job.call('quotes', carrier, { name: carrier.name }));
    const { winner } = await job.first(quotes);
    const offer = await winner;
    return await job.step('book', () => book(offer));
  },
  async quotes(job) {
    await job.sleep(job.data.opensIn);
    return await job.step('quote', () => quote(job.data.name));
  },
});
