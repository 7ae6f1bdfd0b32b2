// A LangGraph agent pauses for a person, and another worker resumes it from its checkpoint.
import { Annotation, Command, END, START, StateGraph, interrupt } from '@langchain/langgraph';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';
import { equal, ok, run, step, url } from './check.mjs';

const State = Annotation.Root({ log: Annotation({ reducer: (old, added) => old.concat(added), default: () => [] }) });
const startWorker = async () => new StateGraph(State)
  .addNode('draft', () => ({ log: ['drafted'] }))
  .addNode('review', () => ({ log: [interrupt('refund?')] }))
  .addEdge(START, 'draft').addEdge('draft', 'review').addEdge('review', END)
  .compile({ checkpointer: await RedisSaver.fromUrl(url, { defaultTTL: 10 }) });

const [first, second] = [await startWorker(), await startWorker()];
const thread = { configurable: { thread_id: `ticket-${run}` } };

async function steps(options) {
  const found = [];
  for await (const state of second.getStateHistory(thread, options)) found.push(state.metadata.step);
  return found.sort((a, b) => a - b); // checkpoints of one millisecond have no order
}

await step('the agent pauses', async () => {
  await first.invoke({ log: ['asked'] }, thread);
  equal((await first.getState(thread)).next, ['review']);
});
await step('another worker resumes it', async () =>
  equal((await second.invoke(new Command({ resume: 'approved' }), thread)).log, ['asked', 'drafted', 'approved']));
await step('the history has each step', async () => equal(await steps(), [-1, 0, 1, 2]));
await step('the history can be filtered', async () => equal(await steps({ filter: { source: 'loop', step: 1 } }), [1]));
await step('a deleted thread is gone', async () => {
  ok(await first.checkpointer.getTuple(thread), 'no checkpoint was stored');
  await second.checkpointer.deleteThread(thread.configurable.thread_id);
  equal(await first.checkpointer.getTuple(thread), undefined);
});
