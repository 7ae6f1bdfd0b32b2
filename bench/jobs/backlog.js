// Fills a queue with jobs of 20 kB while no worker runs, or drains it. It prints the jobs a second, and fails unless each job came once.
// Usage: node backlog.js PORT JOBS fill
//        node backlog.js PORT JOBS drain [FLAG]
// The file FLAG exists while a tenth of the jobs, from the middle of the queue, is drained. Their rate is printed second.
const fs = require('fs')
const { Queue, Worker } = require('bullmq')

const [PORT, JOBS] = process.argv.slice(2, 4).map(Number), [WORK, FLAG] = process.argv.slice(4)
const CALLERS = 64, JOB_BYTES = 20000, MAX_SLOW_JOBS = 5000, TIMEOUT_MS = 120000
const connection = { host: '127.0.0.1', port: PORT }
const queue = new Queue('backlog', { connection, defaultJobOptions: { removeOnComplete: true } })

const textOf = number => String(number).padStart(10, '.').repeat(JOB_BYTES / 10)
const rate = (jobs, milliseconds) => Math.round(jobs * 1000 / milliseconds)

function fail(why) {
  console.error(why)
  process.exit(1)
}

async function fill() {
  const began = performance.now()
  let sent = 0
  const produce = async () => {
    while (sent < JOBS) {
      const number = sent++
      await queue.add('job', { number, text: textOf(number) })
    }
  }
  await Promise.all(Array.from({ length: CALLERS }, produce))
  console.log(rate(JOBS, performance.now() - began))
}

async function drain() {
  const seen = new Uint8Array(JOBS)
  const slowJobs = FLAG ? Math.min(MAX_SLOW_JOBS, Math.floor(JOBS / 10)) : 0, slowFrom = Math.floor(JOBS / 2)
  const check = async ({ data }) => {
    if (data.text !== textOf(data.number)) fail(`job ${data.number} is damaged`)
    if (seen[data.number]++) fail(`job ${data.number} came twice`)
  }
  const worker = new Worker('backlog', check, { connection, concurrency: CALLERS, autorun: false })
  await worker.waitUntilReady()

  let done = 0, slowMs = 0
  const stalled = setTimeout(() => fail(`the drain stands still after ${done} jobs`), TIMEOUT_MS)
  const finished = new Promise(resolve => worker.on('completed', () => {
    stalled.refresh()
    if (++done === JOBS) resolve()
    if (slowJobs && done === slowFrom) {
      fs.writeFileSync(FLAG, '')
      slowMs -= performance.now()
    } else if (slowJobs && done === slowFrom + slowJobs) {
      fs.rmSync(FLAG)
      slowMs += performance.now()
    }
  }))
  const began = performance.now()
  worker.run()
  await finished
  const allMs = performance.now() - began
  clearTimeout(stalled)

  const left = await queue.getJobCountByTypes('waiting', 'active', 'delayed', 'failed')
  if (left > 0 || seen.includes(0)) fail(`${left} jobs are left in the queue, and job ${seen.indexOf(0)} is missing`)
  console.log(rate(JOBS - slowJobs, allMs - slowMs), slowJobs ? rate(slowJobs, slowMs) : 0)
  await worker.close()
}

queue.waitUntilReady().then(WORK === 'fill' ? fill : drain).then(() => queue.close()).catch(fail)
