// The callers or the watchers of the benchmark `watches`. Its arguments are a node's URL, and the number of teams.

import { randomInt } from 'node:crypto'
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
    for await (const changes of lists)
      for (const { after } of changes) delaysMs.push(nowMs() - (after?.sentMs ?? 0))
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

await serveCommands({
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
