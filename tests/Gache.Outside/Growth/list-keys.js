// Lists all keys by a recipe of docs/grow.md, and prints how many different ones it saw. The arguments are the library and a port.
const { once } = require('events')

const [library, port] = process.argv.slice(2)
const password = process.env.PASSWORD

async function* ioredis() {
  const { Cluster } = require('ioredis')
  const cluster = new Cluster([{ host: '127.0.0.1', port }], { redisOptions: { password } })
  await once(cluster, 'ready')
  for (const master of cluster.nodes('master')) yield* master.scanStream({ count: 1000 })
}

async function* nodeRedis() {
  const { createCluster } = require('redis')
  const cluster = await createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }], defaults: { password } }).connect()
  for (const master of cluster.masters) yield* (await cluster.nodeClient(master)).scanIterator({ COUNT: 1000 })
}

async function list() {
  const keys = new Set()
  for await (const page of library === 'ioredis' ? ioredis() : nodeRedis()) for (const key of page) keys.add(key)
  console.log(keys.size)
  process.exit(0)
}

list()
