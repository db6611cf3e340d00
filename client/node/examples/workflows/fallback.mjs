// If the card is declined, the wallet pays. Replays get the same error, so the card is tried once.

import { registerErrors } from 'holdfast';

export class Declined extends Error {}
registerErrors(Declined);

export default ({ chargeCard, chargeWallet, thank }) => ({
  async checkouts(job) {
    const receipt = await job.step('card', chargeCard).catch((error) => {
      if (error instanceof Declined) return job.step('wallet', chargeWallet);
      throw error;
    });
    await job.sleep('1d');
    await job.step('thank', thank);
    return receipt;
  },
});
