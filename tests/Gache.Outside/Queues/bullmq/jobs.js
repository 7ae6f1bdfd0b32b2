// BullMQ's part of the trial: the workers and the producer. ../DESIGN.md describes what the test expects.
const { existsSync, openSync, writeSync } = require('fs')
const { setTimeout } = require('timers/promises')
const { Queue, Worker } = require('bullmq')

const journal = openSync('journal', 'a')
const note = (event, number) => writeSync(journal, `${event} ${number} ${Date.now()}\n`)
const report = error => console.log(String(error))

const addresses = process.env.ADDRESSES.split(',').map(address => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }))
const password = process.env.PASSWORD
const silence = { failoverDetector: true, sentinelCommandTimeout: 1000, connectTimeout: 1000, disconnectTimeout: 100 }
const where = addresses.length === 1 ? addresses[0] : { sentinels: addresses, name: 'queues', sentinelPassword: password, ...silence }
const options = { connection: { ...where, password }, prefix: process.env.PREFIX ?? 'bull' }

async function perform({ data: { number }, attemptsMade }) {
  if (number % 10 === 3 && attemptsMade === 0) {
    note('failed', number)
    throw new Error('the first attempt fails')
  }
  note('done', number)
}

async function produce() {
  const queue = new Queue('trial', { ...options, defaultJobOptions: { attempts: 3, backoff: 1000 } }).on('error', report)
  for (let number = 0; !existsSync('finish'); number++) {
    try {
      note('sent', number)
      await queue.add('trial', { number }, number % 10 === 7 ? { delay: 1000 } : {})
      note('acknowledged', number)
    } catch (error) {
      report(`job ${number}: ${error}`)
    }
    await setTimeout(Number(process.env.PAUSE_MS))
    while (existsSync('wait')) await setTimeout(10)
  }
  note('finished', 0)
}

const lock = Number(process.env.LOCK_MS)
const stalls = lock ? { lockDuration: lock, stalledInterval: lock, maxStalledCount: 10 } : {}
new Worker('trial', perform, { ...options, ...stalls, concurrency: 10 }).on('error', report)
produce()
