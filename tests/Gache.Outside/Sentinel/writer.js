// Does the same as writer.py, with the library that the argument names: ioredis or node-redis.
const { existsSync, openSync, writeSync } = require('fs')
const { setTimeout } = require('timers/promises')

const journal = openSync('journal', 'a')
const note = (event, number) => writeSync(journal, `${event} ${number} ${Date.now()}\n`)
const report = error => console.log(String(error))

const library = process.argv[2]
const password = process.env.PASSWORD
const timeout = 1000 * process.env.TIMEOUT
const addresses = process.env.ADDRESSES.split(',').map(address => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }))

function connectIoredis() {
  const Redis = require('ioredis')
  const silence = { socketTimeout: timeout, sentinelCommandTimeout: timeout, connectTimeout: timeout }
  const where = addresses.length === 1 ? addresses[0] : { sentinels: addresses, name: 'queues', sentinelPassword: password, ...silence }
  const client = new Redis({ ...where, password }).on('error', report)
  return member => client.sadd(library, member)
}

async function connectNodeRedis() {
  const { createClient, createSentinel } = require('redis')
  const options = { password, pingInterval: 300, socket: { connectTimeout: timeout, socketTimeout: timeout } }
  const client = addresses.length === 1
    ? createClient({ socket: addresses[0], password })
    : createSentinel({ name: 'queues', sentinelRootNodes: addresses, nodeClientOptions: options, sentinelClientOptions: options })
  await client.on('error', report).connect()
  return member => client.sAdd(library, member)
}

async function write() {
  const add = library === 'ioredis' ? connectIoredis() : await connectNodeRedis()
  for (let number = 0; !existsSync('finish'); number++) {
    try {
      note('sent', number)
      await add(String(number))
      note('acknowledged', number)
      note('done', number)
    } catch (error) {
      report(`write ${number}: ${error}`)
    }
    await setTimeout(Number(process.env.PAUSE_MS))
  }
  note('finished', 0)
}

write()
