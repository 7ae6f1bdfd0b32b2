// Repeats the rounds of all scenarios at the same time. ../DESIGN.md describes what the test expects of this program.
const { existsSync } = require('fs')
const { setTimeout } = require('timers/promises')

const lockMs = 10_000
const firstRounds = 3
const lastRounds = 20
const pauseMs = 25
const deadlineMs = 30_000

class Scenario {
  rounds = 0
  addresses = process.argv.slice(2, 4)
  started = new Promise(resolve => { this.start = resolve })

  // `fail` takes the errors that a library reports as events.
  failed = new Promise((_, reject) => { this.fail = reject })

  async run(play) {
    try {
      await Promise.race([play(this), this.failed])
      console.log(`${play.name} passed ${this.rounds} rounds`)
      return true
    } catch (error) {
      console.log(`${play.name} failed in round ${this.rounds}:`, error)
      return false
    } finally {
      this.start()
    }
  }

  // Plays rounds until the test says "finish", and then the last rounds, for at least `lastMs`.
  async repeat(playRound, lastMs = 0) {
    const playWhile = async goesOn => {
      for (; goesOn(); this.rounds++) {
        await playRound(this.rounds)
        await Promise.race([setTimeout(pauseMs), this.failed])
      }
    }
    await playWhile(() => this.rounds < firstRounds)
    this.start()
    await playWhile(() => !existsSync('finish'))
    const lastRound = this.rounds + lastRounds, end = performance.now() + lastMs
    await playWhile(() => this.rounds < lastRound || performance.now() < end)
  }
}

async function until(what, isTrue) {
  const end = performance.now() + deadlineMs
  while (!await isTrue()) {
    if (performance.now() > end) throw new Error(`timed out, waiting until ${what}`)
    await setTimeout(5)
  }
}

async function playAll(plays) {
  const scenarios = plays.map(() => new Scenario())
  const results = scenarios.map((scenario, i) => scenario.run(plays[i]))
  await Promise.all(scenarios.map(scenario => scenario.started))
  console.log('started')
  process.exit((await Promise.all(results)).every(hasPassed => hasPassed) ? 0 : 1)
}

module.exports = { lockMs, deadlineMs, until, playAll }
