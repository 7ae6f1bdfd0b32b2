// The scenarios of the libraries for Node.js. The arguments are host:port for each of two application servers.
const assert = require('assert/strict')
const { once } = require('events')
const { createServer } = require('http')
const { default: KeyvRedis } = require('@keyv/redis')
const { createAdapter, createShardedAdapter } = require('@socket.io/redis-adapter')
const { Redis } = require('ioredis')
const { Keyv } = require('keyv')
const { RateLimiterRedis, RateLimiterRes } = require('rate-limiter-flexible')
const { createClient } = require('redis')
const { default: Redlock, ResourceLockedError } = require('redlock')
const { Server } = require('socket.io')
const { io } = require('socket.io-client')
const { lockMs, deadlineMs, until, playAll } = require('./scenario')

const range = length => Array.from({ length }, (_, i) => i)
const inTurns = (pair, round) => round % 2 ? [pair[1], pair[0]] : pair

async function ioredis(scenario, address, options = {}) {
  const client = new Redis(`redis://${address}`, options).on('error', scenario.fail)
  await once(client, 'ready')
  return client
}

const nodeRedis = (scenario, address) => createClient({ url: `redis://${address}` }).on('error', scenario.fail).connect()

const redlocks = scenario => Promise.all(scenario.addresses.map(async address => {
  const client = await ioredis(scenario, address)
  const redlock = new Redlock([client], { retryCount: -1, retryDelay: 20, retryJitter: 10, automaticExtensionThreshold: lockMs * 0.7 })
  redlock.on('error', error => error instanceof ResourceLockedError || scenario.fail(error))
  return { client, redlock }
}))

async function redlockIsTakenInTurns(scenario) {
  const servers = await redlocks(scenario)
  let holders = 0
  await scenario.repeat(() => Promise.all(servers.map(({ client, redlock }) => redlock.using(['js:turns', 'js:also'], lockMs, async () => {
    assert.equal(++holders, 1, 'the lock has two holders')
    await client.set('js:turns:count', Number(await client.get('js:turns:count')) + 1)
    holders--
  }))))
  assert.equal(Number(await servers[0].client.get('js:turns:count')), scenario.rounds * servers.length)
}

async function redlockIsRenewed(scenario) {
  const [holder, rival] = (await redlocks(scenario)).map(server => server.redlock)
  const tryAsRival = () => rival.acquire(['js:held'], lockMs, { retryCount: 0 })
  await holder.using(['js:held'], lockMs, signal => scenario.repeat(async () => {
    await assert.rejects(tryAsRival, { name: 'ExecutionError' }, 'the lock has two holders')
    assert.ifError(signal.error)
  }, lockMs + 1000))
  await (await tryAsRival()).release()
}

async function rateLimiterFlexible(scenario) {
  const points = 5, requests = 12
  const options = { keyPrefix: 'js:limit', points, duration: 600 }
  const limiters = [
    new RateLimiterRedis({ ...options, storeClient: await ioredis(scenario, scenario.addresses[0], { enableOfflineQueue: false }) }),
    new RateLimiterRedis({ ...options, storeClient: await nodeRedis(scenario, scenario.addresses[1]), useRedisPackage: true }),
  ]
  await scenario.repeat(async round => {
    const results = await Promise.allSettled(range(requests).map(i => limiters[i % 2].consume(`user${round}`)))
    const answers = results.map(result => result.value ?? result.reason)
    for (const answer of answers) if (!(answer instanceof RateLimiterRes)) throw answer
    assert.equal(results.filter(result => result.status === 'fulfilled').length, points)
    assert.deepEqual(answers.map(answer => answer.consumedPoints - 1).sort((a, b) => a - b), range(requests))
    for (const { msBeforeNext } of answers) assert.ok(msBeforeNext > 500_000 && msBeforeNext <= 600_000, `${msBeforeNext} ms are left`)
    assert.equal((await limiters[round % 2].get(`user${round}`)).consumedPoints, requests)
    assert.equal(await limiters[round % 2].delete(`user${round}`), true)
  })
}

async function keyv(scenario) {
  const open = (address, namespace) => new Keyv(new KeyvRedis(`redis://${address}`), { namespace }).on('error', scenario.fail)
  const caches = scenario.addresses.map(address => open(address, 'pages'))
  const neighbour = open(scenario.addresses[0], 'users')
  await neighbour.set('a', 'of another namespace')
  await scenario.repeat(async round => {
    const [one, other] = inTurns(caches, round)
    await one.set('a', { round }, 600_000)
    assert.deepEqual(await other.get('a'), { round })
    await other.setMany([{ key: 'b', value: 2 }, { key: 'c', value: 3, ttl: 600_000 }])
    assert.equal(await one.delete('a'), true)
    assert.deepEqual(await other.getMany(['a', 'b', 'c']), [undefined, 2, 3])
    const listed = {}
    for await (const [key, value] of one.iterator()) listed[key] = value
    assert.deepEqual(listed, { b: 2, c: 3 })
    await other.clear()
    assert.deepEqual(await one.hasMany(['b', 'c']), [false, false])
    assert.equal(await neighbour.get('a'), 'of another namespace')
  })
}

// Each server has one browser. A message for the browser of the other server must pass through the store.
async function socketIoWith(scenario, adapterAt) {
  const sites = await Promise.all(scenario.addresses.map(async address => {
    const http = createServer()
    const server = new Server(http, { adapter: await adapterAt(address) })
    server.on('connection', socket => socket.join('room'))
    await once(http.listen(0, '127.0.0.1'), 'listening')
    const received = []
    const browser = io(`http://127.0.0.1:${http.address().port}`, { transports: ['websocket'] })
    browser.on('news', number => received.push(number))
    await once(browser, 'connect')
    return { server, browser, received }
  }))
  const counts = () => Promise.all(sites.map(site => site.server.of('/').adapter.serverCount()))
  await until('both servers have subscribed', async () => (await counts()).every(count => count === 2))

  const messages = 6
  await scenario.repeat(async round => {
    const [one, other] = inTurns(sites, round)
    const sent = range(messages).map(i => round * messages + i)
    for (const number of sent) (number % 2 ? one.server.to('room') : one.server).emit('news', number)
    for (const { received } of sites) {
      await until(`messages ${sent} have arrived`, () => received.length >= messages)
      assert.deepEqual(received.splice(0), sent)
    }
    const sockets = await other.server.in('room').timeout(deadlineMs).fetchSockets()
    assert.deepEqual(sockets.map(socket => socket.id).sort(), sites.map(site => site.browser.id).sort())
  })
}

const socketIo = scenario => socketIoWith(scenario, async address =>
  createAdapter(await ioredis(scenario, address), await ioredis(scenario, address), { requestsTimeout: deadlineMs }))

const socketIoSharded = scenario => socketIoWith(scenario, async address =>
  createShardedAdapter(await nodeRedis(scenario, address), await nodeRedis(scenario, address), {
    channelPrefix: 'sharded',
    subscriptionMode: 'static',
  }))

playAll([redlockIsTakenInTurns, redlockIsRenewed, rateLimiterFlexible, keyv, socketIo, socketIoSharded])
