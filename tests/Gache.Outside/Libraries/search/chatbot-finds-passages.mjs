// LangChain's chat history and vector store, which n8n uses, too. They need hashes and lists, but no JSON.
import { RedisChatMessageHistory, RedisVectorStore } from '@langchain/redis';
import { createClient } from 'redis4';
import { embeddings, equal, ok, run, step, url } from './check.mjs';

const client = await createClient({ url }).connect();

// The store adds its passages in one MULTI, so with several shards their keys need a hash tag.
const keyPrefix = `doc:{${run}}:`;
const store = new RedisVectorStore(embeddings, { redisClient: client, indexName: run, keyPrefix });
const passages = [['tea', 'kitchen'], ['tea in the garden', 'outdoors'], ['a night train', 'outdoors']];

await step('the chat is remembered', async () => {
  const history = new RedisChatMessageHistory({ sessionId: `chat:${run}`, client });
  await history.addUserMessage('hello');
  equal((await history.getMessages()).map(message => message.content), ['hello']);
});
await step('passages are stored', () =>
  store.addDocuments(passages.map(([pageContent, book]) => ({ pageContent, metadata: { book: `the ${book} guide` } }))));
await step('a later passage replaces none', async () => {
  await store.addDocuments([{ pageContent: 'piano', metadata: { book: 'music' } }]);
  equal((await store.similaritySearch('tea', 10)).length, 4);
});
await step('the nearest come first, with their distances', async () => {
  const found = await store.similaritySearchWithScore('tea', 2);
  equal(found.map(([passage]) => passage.pageContent), ['tea', 'tea in the garden']);
  ok(Math.abs(found[0][1]) < 1e-4 && Math.abs(found[1][1] - 0.2859) < 1e-3, `distances: ${found.map(pair => pair[1])}`);
});
await step('a filter applies before the limit', async () =>
  equal((await store.similaritySearch('tea', 1, ['outdoors'])).map(passage => passage.pageContent), ['tea in the garden']));
await step('the index is dropped with its passages', async () => {
  await store.delete({ deleteAll: true });
  equal([await store.checkIndexExists(), await client.keys(`${keyPrefix}*`)], [false, []]);
});
