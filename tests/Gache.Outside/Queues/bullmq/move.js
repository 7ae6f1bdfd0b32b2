// An application that moves to another server: node move.js PORT old|new [PASSWORD]. It notes its jobs as jobs.js does.
const { existsSync, openSync, writeSync } = require('fs')
const { setTimeout } = require('timers/promises')
const { Queue, Worker } = require('bullmq')

const journal = openSync('journal', 'a')
const note = (event, number) => writeSync(journal, `${event} ${number} ${Date.now()}\n`)
const connection = { host: '127.0.0.1', port: Number(process.argv[2]), password: process.argv[4] }
const queue = new Queue('move', { connection, defaultJobOptions: { attempts: 2, backoff: 200 } })
const worker = new Worker('move', async ({ data: { number }, attemptsMade }) => {
  if (number % 10 === 3 && attemptsMade === 0) throw new Error('the first attempt fails')
  note('done', number)
}, { connection, concurrency: 10 })

let next = 0
async function add() {
  const number = next++
  await queue.add('move', { number }, number % 10 === 7 ? { delay: 500 } : {})
  note('acknowledged', number)
}

async function main() {
  if (process.argv[3] === 'old') {
    while (!existsSync('finish')) await add().then(() => setTimeout(10))
    await worker.close()
    for (let i = 0; i < 50; i++) await add() // these are left for the new server
  } else {
    while (await queue.getJobCountByTypes('waiting', 'delayed', 'active') > 0) await setTimeout(20)
    await worker.close()
  }
  await queue.close()
}

main()
