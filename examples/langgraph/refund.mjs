// A LangGraph agent drafts a refund, and waits for a person. Any worker can resume it later, at any node.
//
//   node refund.mjs URL TICKET ask AMOUNT
//   node refund.mjs URL TICKET approve|reject
import { Annotation, Command, END, START, StateGraph, interrupt } from '@langchain/langgraph';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';

const [url, ticket, action, amount] = process.argv.slice(2);
if (!(action === 'ask' ? Number(amount) > 0 : ['approve', 'reject'].includes(action))) {
  console.error('usage: node refund.mjs redis://HOST:PORT TICKET (ask AMOUNT | approve | reject)');
  process.exit(64);
}

// A real agent would ask a model for the draft.
const draft = state => ({ proposal: `refund ${state.amount} for ticket ${ticket}` });
const review = state => ({ decision: interrupt(state.proposal) });

const checkpointer = await RedisSaver.fromUrl(url);
const State = Annotation.Root({ amount: Annotation(), proposal: Annotation(), decision: Annotation() });
const agent = new StateGraph(State)
  .addNode('draft', draft)
  .addNode('review', review)
  .addEdge(START, 'draft').addEdge('draft', 'review').addEdge('review', END)
  .compile({ checkpointer });

// With 'sync', each checkpoint is stored before the next step begins.
const thread = { configurable: { thread_id: ticket }, durability: 'sync' };

if (action === 'ask') {
  const state = await agent.invoke({ amount: Number(amount) }, thread);
  console.log(`waiting for approval: ${state.proposal}`);
} else if ((await agent.getState(thread)).next.includes('review')) {
  const state = await agent.invoke(new Command({ resume: action === 'approve' ? 'approved' : 'rejected' }), thread);
  console.log(`${state.decision}: ${state.proposal}`);
} else {
  console.error(`ticket ${ticket} is not waiting for approval`);
  process.exitCode = 1;
}

await checkpointer.end();
