// The application beside the queues. It knows only the Sentinels. Each scenario uses many slots. See DESIGN.md.
const assert = require('assert/strict')
const { once } = require('events')
const { Redis } = require('ioredis')
const { RateLimiterRedis, RateLimiterRes } = require('rate-limiter-flexible')
const { createSentinel } = require('redis')
const { default: Redlock, ResourceLockedError } = require('redlock')
const { lockMs, until, playAll } = require('../Libraries/node/scenario')

const password = process.env.PASSWORD
const sentinels = process.env.ADDRESSES.split(',').map(address => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }))
const range = length => Array.from({ length }, (_, i) => i)

// A closed connection is an error, too. The library would hide it, and repeat its commands.
async function connect(scenario) {
  const client = new Redis({ sentinels, name: 'queues', password, sentinelPassword: password })
  client.on('error', scenario.fail).on('close', () => scenario.fail(new Error('a connection was closed')))
  await once(client, 'ready')
  return client
}

// A key stays in the cache for 100 rounds, so its slot may move before the next write. The store may evict it at any time.
async function trackedCache(scenario) {
  const writer = await connect(scenario)
  const login = { nodeClientOptions: { password }, sentinelClientOptions: { password } }
  const reader = createSentinel({ name: 'queues', sentinelRootNodes: sentinels, ...login, RESP: 3, clientSideCache: {} })
  await reader.on('error', scenario.fail).connect()
  await scenario.repeat(async round => {
    const key = `cache:page:${round % 100}`
    await reader.get(key)
    await writer.set(key, round)
    await until(`the cache has the new ${key}`, async () => await reader.get(key) === await writer.get(key))
  })
  assert.ok(reader.clientSideCache.stats().hitCount > scenario.rounds / 4, 'the cache is hardly used')
}

async function limiter(scenario) {
  const points = 2, requests = 4
  const limits = new RateLimiterRedis({ keyPrefix: 'limit', points, duration: 600, storeClient: await connect(scenario) })
  await scenario.repeat(async round => {
    const results = await Promise.allSettled(range(requests).map(() => limits.consume(`user${round}`)))
    const answers = results.map(result => result.value ?? result.reason)
    for (const answer of answers) if (!(answer instanceof RateLimiterRes)) throw answer
    assert.deepEqual(answers.map(answer => answer.consumedPoints - 1).sort(), range(requests))
  })
}

async function locks(scenario) {
  const count = 50
  const clients = [await connect(scenario), await connect(scenario)]
  const redlocks = clients.map(client => new Redlock([client], { retryCount: -1, retryDelay: 20, retryJitter: 10 })
    .on('error', error => error instanceof ResourceLockedError || scenario.fail(error)))
  let holders = 0
  await scenario.repeat(async round => {
    const name = round % count
    await Promise.all(clients.map((client, i) => redlocks[i].using([`lock:${name}`], lockMs, async () => {
      assert.equal(++holders, 1, 'the lock has two holders')
      await client.set(`turns:${name}`, Number(await client.get(`turns:${name}`)) + 1)
      holders--
    })))
    assert.equal(Number(await clients[0].get(`turns:${name}`)), clients.length * (Math.floor(round / count) + 1))
  })
}

async function channels(scenario) {
  const names = range(50).map(i => `news:${i}`)
  const [publisher, subscriber] = [await connect(scenario), await connect(scenario)]
  const received = []
  await subscriber.on('message', (channel, message) => received.push(`${channel} ${message}`)).subscribe(...names)
  await scenario.repeat(async round => {
    const channel = names[round % names.length]
    await Promise.all(range(3).map(i => publisher.publish(channel, `${round}.${i}`)))
    await until(`the messages of ${channel} have arrived`, () => received.length >= 3)
    assert.deepEqual(received.splice(0), range(3).map(i => `${channel} ${round}.${i}`))
  })
}

playAll([trackedCache, limiter, locks, channels])
