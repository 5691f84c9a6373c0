// The client process for the `jobs` benchmark. It schedules the jobs, and imitates a web page showing them.
//
// Usage: client.ts JOB_COMMAND OPERATOR_SOCKET_URL NODE_URL...

import { JobClient } from '@quorate/client'
import { measureCalls, repeatConcurrently } from '../support/callers.ts'
import { assertOk, HttpClient } from '../support/clients/http.ts'
import { eventuallyTrue } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'

interface Route {
  readonly method: string
  readonly path: string
}

const pageRoutes: readonly Route[] = [
  { method: 'GET', path: '/queries/admin/status' },
  { method: 'POST', path: '/queries/jobs/list' },
  { method: 'POST', path: '/queries/jobs/schedule' },
]

/** The load from ten open pages, each of which refreshes its list at most twice a second. */
const pageRequestsPerSecond = 20

const putsInFlight = 64

const [command = '', operatorUrl = '', ...nodeUrls] = process.argv.slice(2)
const nodes = nodeUrls.map((url) => new HttpClient(url))
let pageRequestCount = 0

/** Runs a trivial job on every node, which makes the node start its helper processes. */
async function startHelpers(): Promise<void> {
  await using client = new JobClient({ urls: [operatorUrl] })
  await client.put('first', { nodes: 'every', command: 'true' })

  for (const run of await client.run('first')) {
    for await (const _update of client.follow(run)) {
      // Wait for the run to finish.
    }
  }
}

/** Creates or replaces the first `count` jobs. */
async function putJobs(count: number, buildCron: (index: number) => string): Promise<void> {
  await using client = new JobClient({ urls: [operatorUrl], responseTimeoutMs: 30_000 })

  await repeatConcurrently(count, putsInFlight, async (index) => {
    await client.put(`job-${index}`, { cron: buildCron(index), command })
  })
}

function scheduleMonthly(count = 0): Promise<void> {
  return putJobs(count, (index) => `${index % 60} ${index % 24} 1 * *`)
}

/** Schedules the first `count` jobs hourly, spread over the `spreadS` seconds that start at `fromMs`. */
function scheduleSpread(count = 0, fromMs = 0, spreadS = 0): Promise<void> {
  return putJobs(count, (index) => {
    const due = new Date(fromMs + 1000 * (index % spreadS))
    return `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * * *`
  })
}

/**
 * Schedules the first `count` jobs every `periodS` seconds, and the next `shiftedCount` half a period later.
 */
function scheduleBursts(count = 0, shiftedCount = 0, periodS = 0): Promise<void> {
  const cron = `*/${periodS} * * * * *`
  const shiftedCron = `${periodS / 2}-59/${periodS} * * * * *`

  return putJobs(count + shiftedCount, (index) => (index < count ? cron : shiftedCron))
}

async function describeUnsuccessfulRuns(): Promise<string[]> {
  await using client = new JobClient({ urls: [operatorUrl] })

  const lines: string[] = []
  for await (const { job, dueMs, status, message } of client.runs()) {
    if (status !== 'succeeded') {
      lines.push(`${job}, due ${new Date(dueMs).toISOString()}: ${status} ${message}`)
    }
  }
  return lines
}

/** Successive calls go through all of the page's routes on one node, and then move on to the next node. */
async function sendPageRequest(): Promise<void> {
  const round = Math.floor(pageRequestCount / pageRoutes.length)
  const node = nodes[round % nodes.length] as HttpClient
  const { method, path } = pageRoutes[pageRequestCount % pageRoutes.length] as Route
  pageRequestCount += 1

  assertOk(await node.send(method, path))
}

for (const node of nodes) {
  await eventuallyTrue('a node to be ready', () => node.isReady())
}

await serveCommands({
  begin: startHelpers,
  add: scheduleMonthly,
  spread: scheduleSpread,
  gather: scheduleBursts,
  unsuccessful: describeUnsuccessfulRuns,
  measurePage: (durationMs = 0) =>
    measureCalls(sendPageRequest, nodes.length, durationMs, pageRequestsPerSecond),
})
process.exit()
