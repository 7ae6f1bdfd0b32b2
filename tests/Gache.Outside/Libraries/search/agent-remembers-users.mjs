// LangGraph's store keeps memories for each user. Even its get and put are searches in a TEXT field.
import { RedisStore } from '@langchain/langgraph-checkpoint-redis/store';
import { embeddings, equal, run, step, url } from './check.mjs';

const store = await RedisStore.fromConnString(url, { index: { dims: embeddings.dims, embed: embeddings, fields: ['text'] } });
const [ann, bob] = [[`${run}ann`, 'memories'], [`${run}bob`, 'memories']];
const keysOf = async (namespace, options) => (await store.search(namespace, options)).map(item => item.key);

await step('users have their own memories', async () => {
  await store.put(ann, 'likes-1', { text: 'green tea' });
  await store.put(bob, 'likes-1', { text: 'a piano' });
  equal([(await store.get(ann, 'likes-1')).value.text, (await store.get(bob, 'likes-1')).value.text], ['green tea', 'a piano']);
});
await step('quick updates leave one memory', async () => {
  for (let trip = 1; trip <= 20; trip++) await store.put(ann, 'travel', { text: 'by train', trip });
  equal((await keysOf(ann)).sort(), ['likes-1', 'travel']);
  equal((await store.get(ann, 'travel')).value.trip, 20);
});
await step('namespaces are listed', async () => equal(await store.listNamespaces({ prefix: [bob[0]] }), [bob]));
await step('a memory is found by meaning', async () => equal(await keysOf(ann, { query: 'which train?', limit: 1 }), ['travel']));
await step('a deleted memory is gone', async () => {
  await store.delete(ann, 'travel');
  equal(await keysOf(ann), ['likes-1']);
});
