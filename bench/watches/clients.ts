// The client process for the `watches` benchmark, which runs one instance to write and another to watch.
//
// Usage: clients.ts NODE_URL TEAM_COUNT

import { randomInt } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { connect } from '@quorate/client'
import { measureCalls, repeatConcurrently } from '../support/callers.ts'
import { serveCommands } from '../support/line-program.ts'
import { median } from '../support/results.ts'
import { personsPerTeam, rowsPerPerson, type service } from './service.ts'

type Client = ReturnType<typeof openClient>

const watchesPerConnection = 10
const setupCallers = 16
const changesPerCpuMeasurement = 50

/** Selects every team whose number starts with 1. With 1,000 teams, that is 22,200 rows. */
const widePrefix = '1'

const [url = '', teamsArg] = process.argv.slice(2)
const teams = Number(teamsArg)

const writer = openClient()
const openWatchers: Client[] = []

/** For each change that has arrived, the time since its write was sent. */
let delaysMs: number[] = []

function openClient() {
  return connect<typeof service>(url, { responseTimeoutMs: 60_000, deadlineMs: 120_000 })
}

/** Reads a clock that all processes on the host share. */
function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

function writeRandomRow(): Promise<unknown> {
  const key = `${randomInt(teams)}/${randomInt(personsPerTeam)}/${randomInt(rowsPerPerson)}`
  return writer.submit.set({ key, sentMs: nowMs() })
}

/** Waits for the initial rows, and then records the delay of every change in the background. */
async function openWatch(prefix: string, watchIndex: number): Promise<void> {
  if (watchIndex % watchesPerConnection === 0) openWatchers.push(openClient())
  const client = openWatchers.at(-1) as Client

  const updates = client.watch.rows(prefix)
  await updates.next()

  const recordDelays = async (): Promise<void> => {
    for await (const changes of updates) {
      for (const { after } of changes) delaysMs.push(nowMs() - (after?.sentMs ?? 0))
    }
  }
  recordDelays().catch((error) => {
    // An error is expected once `closeWatches` has removed and closed the client.
    if (openWatchers.includes(client)) throw error
  })
}

function watchTeams(): Promise<void> {
  return repeatConcurrently(teams, setupCallers, (team) => openWatch(`${team}/`, team))
}

function watchPersons(): Promise<void> {
  return repeatConcurrently(teams * personsPerTeam, setupCallers, (index) => {
    const team = Math.floor(index / personsPerTeam)
    const person = index % personsPerTeam
    return openWatch(`${team}/${person}/`, index)
  })
}

function closeWatches(): Promise<unknown> {
  const clients = openWatchers.splice(0)
  return Promise.all(clients.map((client) => client.close()))
}

/** Clears the recorded delays and returns their median, or `null` if no change has arrived. */
function drainMedianDelayMs(): number | null {
  const medianMs = delaysMs.length === 0 ? null : median(delaysMs)
  delaysMs = []
  return medianMs
}

async function measureWatchCpuMs(): Promise<number> {
  await using client = openClient()
  const updates = client.watch.rows(widePrefix)

  return await measureCpuMsPerChange(() => updates.next())
}

async function measureLiveCpuMs(): Promise<number> {
  await using client = openClient()
  const emitter = new EventEmitter()
  client.live.rows(widePrefix).subscribe(() => emitter.emit('change'))

  return await measureCpuMsPerChange(() => once(emitter, 'change'))
}

/** Returns the CPU time this process needs to change one row under `widePrefix` and receive the update. */
async function measureCpuMsPerChange(nextUpdate: () => Promise<unknown>): Promise<number> {
  // Skip the initial rows.
  await nextUpdate()

  const cpuAtStart = process.cpuUsage()
  for (let change = 0; change < changesPerCpuMeasurement; change++) {
    await Promise.all([nextUpdate(), writer.submit.set({ key: '1/0/0', sentMs: nowMs() })])
  }

  const { user, system } = process.cpuUsage(cpuAtStart)
  return (user + system) / 1000 / changesPerCpuMeasurement
}

await serveCommands({
  // For the instance that writes.
  fill: () => repeatConcurrently(teams, setupCallers, (team) => writer.submit.addTeam(team)),
  write: (callers, durationMs, perSecond) => measureCalls(writeRandomRow, callers, durationMs, perSecond),

  // For the instance that watches.
  watchTeams,
  watchPersons,
  leave: closeWatches,
  takeDelayMs: drainMedianDelayMs,
  changeWatched: measureWatchCpuMs,
  changeLive: measureLiveCpuMs,
})
