// Adds the jobs, and sends the requests of a page that shows them. Arguments: the command of the jobs, the
// URL of the operator's socket, and the URLs of the nodes.

import { JobClient } from '@quorate/client'
import { inParallel, measureCalls } from '../support/callers.ts'
import { expect, HttpClient } from '../support/clients/http.ts'
import { eventually } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'

const [command = '', operator = '', ...urls] = process.argv.slice(2)
const nodes = urls.map((url) => {
  const { hostname, port } = new URL(url)
  return new HttpClient(hostname, Number(port))
})
const putAtOnce = 64
/** Requests of the page. */
const requests = [
  ['GET', '/queries/admin/status'],
  ['POST', '/queries/jobs/list'],
  ['POST', '/queries/jobs/schedule'],
] as const
/** Requests in a second, as from ten open pages. Each refreshes its list at most twice in a second. */
const perSecond = 20

/** Runs a command on each node, so that the node's helper processes have started. */
async function begin(): Promise<void> {
  await using client = new JobClient({ urls: [operator] })
  await client.put('first', { nodes: 'every', command: 'true' })
  for (const run of await client.run('first')) for await (const _ of client.follow(run));
}

/** Adds or changes the first `count` jobs. */
async function put(count: number, cronOf: (place: number) => string): Promise<void> {
  await using client = new JobClient({ urls: [operator], responseTimeoutMs: 30_000 })
  let next = 0
  await inParallel(putAtOnce, async () => {
    const place = next++
    if (place >= count) return false
    await client.put(`job-${place}`, { cron: cronOf(place), command })
    return true
  })
}

/** Adds jobs that are due once a month. */
const add = (count = 0): Promise<void> => put(count, (place) => `${place % 60} ${place % 24} 1 * *`)

/** Schedules the first `count` jobs once in every hour, spread over `seconds` seconds from `fromMs` on. */
const spread = (count = 0, fromMs = 0, seconds = 0): Promise<void> =>
  put(count, (place) => {
    const due = new Date(fromMs + 1000 * (place % seconds))
    return `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * * *`
  })

/**
 * Schedules the first `count` jobs every `everyS` seconds, and the next `shifted` jobs halfway between these
 * times.
 */
const gather = (count = 0, shifted = 0, everyS = 0): Promise<void> =>
  put(count + shifted, (place) => `${place < count ? '*' : `${everyS / 2}-59`}/${everyS} * * * * *`)

/** Describes the runs that have not succeeded. */
async function unsuccessful(): Promise<string[]> {
  await using client = new JobClient({ urls: [operator] })
  const lines: string[] = []
  for await (const { job, dueMs, status, message } of client.runs()) {
    if (status !== 'succeeded') {
      lines.push(`${job}, due ${new Date(dueMs).toISOString()}: ${status} ${message}`)
    }
  }
  return lines
}

let asked = 0
async function ask(): Promise<void> {
  const node = nodes[Math.floor(asked / requests.length) % nodes.length] as HttpClient
  const [method, path] = requests[asked++ % requests.length] ?? requests[0]
  expect(await node.ask(method, path), 200)
}

for (const node of nodes) {
  await eventually(
    'a node to be ready',
    async () => (await node.ask('GET', '/readyz')).status === 200 || undefined,
  )
}
await serveCommands({
  begin,
  add,
  spread,
  gather,
  unsuccessful,
  measurePage: (milliseconds = 0) => measureCalls(ask, nodes.length, milliseconds, perSecond),
})
process.exit()
