// Enqueues jobs from 64 callers, does them 64 at a time, and prints the jobs a second from the first enqueue to the last completion.
// Usage: node bullmq.js PORT PASSWORD JOBS
const { Queue, Worker } = require('bullmq')

const JOBS = Number(process.argv[4]), CALLERS = 64
const connection = { host: '127.0.0.1', port: Number(process.argv[2]), password: process.argv[3] }

async function measure() {
  const queue = new Queue('speed', { connection, defaultJobOptions: { removeOnComplete: true } })
  const worker = new Worker('speed', async () => {}, { connection, concurrency: CALLERS })
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()])

  const began = performance.now()
  let sent = 0, done = 0
  const finished = new Promise(resolve => worker.on('completed', () => ++done === JOBS && resolve()))
  const produce = async () => { while (sent < JOBS) await queue.add('job', { number: sent++ }) }
  await Promise.all([finished, ...Array.from({ length: CALLERS }, produce)])
  console.log(Math.round(JOBS * 1000 / (performance.now() - began)))
  await Promise.all([worker.close(), queue.close()])
}

measure()
