// A new user gets tips after 1, 3 and 7 days.

export default ({ mail }) => ({
  async welcomes(job) {
    const tips = [1, 3, 7].map(async (day) => {
      await job.sleep(`${day}d`, `wait-${day}`);
      await job.step(`tip-${day}`, () => mail(day));
    });
    await Promise.all(tips);
  },
});
