// BullMQ's part of the backlog trial: `node backlog.js work` runs the workers, and any other argument one step. See ../DESIGN.md.
const assert = require('assert')
const { once } = require('events')
const { existsSync, openSync, writeFileSync, writeSync } = require('fs')
const { setTimeout } = require('timers/promises')
const { Queue, WaitingError, Worker } = require('bullmq')

const JOBS = Number(process.env.JOBS)
const PAYLOAD = 'x'.repeat(Number(process.env.PAYLOAD_BYTES))
const BATCH = 1000

const journal = openSync('journal', 'a')
const { hostname, port, password } = new URL(process.env.URL)
const connection = { host: hostname, port: Number(port), password }
const queue = new Queue('backlog', { connection })

let stop

async function perform(job, token) {
  const { number, payload } = job.data
  assert.equal(payload, PAYLOAD)
  if (existsSync('hold')) {
    writeSync(journal, `held ${number} 0\n`)
    await stop
    await job.moveToWait(token)
    throw new WaitingError()
  }
  if (number % 5 === 0) await Promise.all([job.updateProgress(50), job.log('half of it is done')])
  const fails = number % 10 === 3 && !existsSync('repaired')
  writeSync(journal, `${fails ? 'failed' : 'done'} ${number} ${Date.now()}\n`)
  if (fails) throw new Error('not repaired yet')
}

async function schedule(first, end, delay) {
  for (let from = first; from < end; from += BATCH) {
    const numbers = Array.from({ length: Math.min(BATCH, end - from) }, (_, index) => from + index)
    await queue.addBulk(numbers.map(number => ({ name: 'backlog', data: { number, payload: PAYLOAD }, opts: { delay } })))
  }
}

const steps = {
  async work() {
    const worker = new Worker('backlog', perform, { connection, concurrency: 100 }).on('error', console.log)
    await (stop = once(process, 'SIGTERM'))
    await worker.close()
  },
  pause: () => queue.pause(),
  async fill() {
    await schedule(0, JOBS / 2, 1000)
    console.log('kill the leader')
    await schedule(JOBS / 2, JOBS, 1000)
    assert.equal(await queue.count(), JOBS)
  },
  resume: () => queue.resume(),
  async retry() {
    while (await queue.getFailedCount() < JOBS / 10) await setTimeout(100)
    writeFileSync('repaired', '')
    await queue.retryJobs()
  },
  async clean() {
    while (await queue.getCompletedCount() < JOBS) await setTimeout(100)
    await schedule(JOBS, 2 * JOBS, 86_400_000)
    assert.equal(await queue.getDelayedCount(), JOBS)
    console.log('kill the leader')
    if (process.env.IS_ON_DISK) { // one script cannot read all jobs in its time
      for (const state of ['delayed', 'completed']) while ((await queue.clean(0, BATCH, state)).length > 0);
    } else {
      await queue.drain(true) // one script deletes all delayed jobs
      assert.equal((await queue.clean(0, 0, 'completed')).length, JOBS)
    }
    assert.equal(await queue.getJobCountByTypes(), 0)
    await queue.obliterate()
  },
}

steps[process.argv[2]]().then(() => queue.close())
