// A model chooses each next action: to use a tool, to ask a person, or to answer.

export default ({ think, useTool, ask }) => ({
  async agents(job) {
    const notes = [job.data];
    for (let turn = 0; turn < 100; ++turn) {
      const { tool, question, answer } = await job.step(`think-${turn}`, () => think(notes));
      if (answer) return answer;
      if (tool) {
        notes.push(await job.call('tools', tool, { name: `tool-${turn}` }));
      } else {
        await job.step(`ask-${turn}`, () => ask(question));
        notes.push(await job.receive('reply'));
      }
    }
    return 'no answer';
  },
  tools: (job) => useTool(job.data),
});
