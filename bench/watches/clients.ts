// The callers or the watchers of the benchmark `watches`. Its arguments are a node's URL, and the number of
// teams.

import { randomInt } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { connect } from '@quorate/client'
import { inParallel, measureCalls } from '../support/callers.ts'
import { quantile } from '../support/figures.ts'
import { serveCommands } from '../support/line-program.ts'
import { personsPerTeam, rowsPerPerson, type service } from './service.ts'

const [url = '', teamsText] = process.argv.slice(2)
const teams = Number(teamsText)
const open = () => connect<typeof service>(url, { responseTimeoutMs: 60_000, deadlineMs: 120_000 })

/** All processes of the host share this clock. */
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

const caller = open()
const watchers: ReturnType<typeof open>[] = []
const watchesPerConnection = 10
let delaysMs: number[] = []

/** Resolves once the first list has arrived. */
async function watch(prefix: string, place: number): Promise<void> {
  if (place % watchesPerConnection === 0) watchers.push(open())
  const client = watchers.at(-1) as typeof caller
  const lists = client.watch.rows(prefix)
  await lists.next()
  const read = async (): Promise<void> => {
    for await (const changes of lists) {
      for (const { after } of changes) delaysMs.push(nowMs() - (after?.sentMs ?? 0))
    }
  }
  read().catch((error) => {
    if (watchers.includes(client)) throw error
  })
}

/** Calls `act` for each number below `count`, several at a time. */
function forEach(count: number, act: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0
  return inParallel(16, async () => next < count && act(next++).then(() => true))
}

/**
 * Returns the CPU time in milliseconds that this process spends to change one row, and to see that change.
 */
async function measureChange(nextChange: () => Promise<unknown>): Promise<number> {
  const changes = 50
  await nextChange()
  const before = process.cpuUsage()
  for (let count = 0; count < changes; count++) {
    await Promise.all([nextChange(), caller.submit.set({ key: '1/0/0', sentMs: nowMs() })])
  }
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000 / changes
}

await serveCommands({
  /** Follows the rows of all teams whose number starts with 1, which are 22,200. */
  async changeWatched() {
    await using client = open()
    const lists = client.watch.rows('1')
    return await measureChange(() => lists.next())
  },
  async changeLive() {
    await using client = open()
    const live = new EventEmitter()
    client.live.rows('1').subscribe(() => live.emit('change'))
    return await measureChange(() => once(live, 'change'))
  },
  fill: () => forEach(teams, (team) => caller.submit.addTeam(team)),
  write(callers, milliseconds, perSecond) {
    const key = (): string => `${randomInt(teams)}/${randomInt(personsPerTeam)}/${randomInt(rowsPerPerson)}`
    return measureCalls(
      () => caller.submit.set({ key: key(), sentMs: nowMs() }),
      callers,
      milliseconds,
      perSecond,
    )
  },
  watchTeams: () => forEach(teams, (team) => watch(`${team}/`, team)),
  watchPersons: () =>
    forEach(teams * personsPerTeam, (at) =>
      watch(`${Math.floor(at / personsPerTeam)}/${at % personsPerTeam}/`, at),
    ),
  leave: () => Promise.all(watchers.splice(0).map((client) => client.close())),
  /** Returns the median time from a call to its change, since the last time; `null` if none has arrived. */
  takeDelayMs() {
    const taken = delaysMs
    delaysMs = []
    return taken.length === 0 ? null : quantile(taken, 0.5)
  },
})
