// Sends a full WebSocket frame of each operation in the OpenAPI document. The test charges each finished call
// a whole turn of work, so only one call may finish per event loop turn, plus one that overtakes a long read.

import { mock } from 'node:test'
import { frameLimits } from '@quorate/client/internal'
import { Dispatcher } from '@quorate/server/internal'
import { type Route, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { isOperation, RawSocket } from '@quorate/test-support/raw-socket'
import { ScarceTurns } from '@quorate/test-support/scarce-turns'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { openNodes, token } from '../../services/quorate/src/program.test-support.ts'

/** The client disconnects after this many calls have finished. */
const awaitedCalls = 16

/**
 * These calls may finish together. Renewals share one command, and only look up their result after it. The
 * administration awaits the bare replica, for operators who could stop the group anyway.
 */
const mayFinishTogether = ({ template, role, prefixes }: Route): boolean =>
  template === '/commands/locks/keepAlive' ||
  (template.startsWith('/commands/admin/') && role === 'operator' && prefixes === 'unrestricted')

/** Returns a valid input that selects as much as the schema allows. */
function buildCostliestInput({ schema, isRead, template }: Route): string {
  const body = schema.properties?.['body']
  if (body === undefined) return ''

  const input = sampleOf(body, '', isRead ? 'large' : 'small') as Record<string, unknown>
  for (const [field, { minimum, maximum }] of Object.entries(body.properties ?? {})) {
    if (field === 'limit' || field === 'untilMs') input[field] = maximum
    if (field === 'fromMs') input[field] = minimum
  }

  return JSON.stringify(inputs[template] ?? input)
}

/** Inputs for the operations that reject the sample of their schema. */
const inputs: Readonly<Record<string, object>> = {
  '/commands/jobs/put': { job: 'small', spec: { handler: 'absent' } },
}

/** Returns the maximum number of calls that finished in one turn, or 0 if none reached the operation. */
async function sendFullFrame(url: string, route: Route): Promise<number> {
  using socket = await RawSocket.open(url)
  using turns = new ScarceTurns()
  let started = 0
  let isWrapped = false
  const { prepare } = Dispatcher.prototype

  // The first dispatch reveals the operation. Wrap it to count the calls that start and finish.
  mock.method(
    Dispatcher.prototype,
    'prepare',
    function (this: Dispatcher, ...prepareArgs: Parameters<typeof prepare>) {
      const [{ newest }] = prepareArgs
      const name = newest.kind === 'watches' ? 'open' : 'run'
      const operation = newest as unknown as Record<typeof name, (...args: unknown[]) => unknown>
      const original = operation[name]

      if (!isWrapped) {
        mock.method(operation, name, (...args: unknown[]) => {
          started += 1
          return (async () => original(...args))().finally(turns.step)
        })
      }

      isWrapped = true
      return prepare.apply(this, prepareArgs)
    },
  )

  try {
    socket.sendFrame(frameLimits.messagesMax, route.template, { token, body: buildCostliestInput(route) })
    await waitUntil(() => socket.heads.length > awaitedCalls)

    socket.webSocket.terminate()
    await socket.closed
    await waitUntil(() => turns.steps === started)
    return turns.stepsPerTurnMax
  } finally {
    mock.reset()
  }
}

test('a full frame does not starve other requests', async () => {
  await using nodes = await openNodes()
  const url = nodes.url(1)
  using socket = await RawSocket.open(url)

  for (const [name, input] of Object.entries({
    'jobs/put': { job: 'large', spec: { handler: 'absent', cron: '0 2 * * *' } },
    'jobs/run': { job: 'large' },
    'store/putAll': {
      keys: Array.from({ length: 1_000 }, (_, index) => ({ key: `large${index || ''}`, value: 'x' })),
    },
    'locks/openSession': { id: 'large', ttlMs: 300_000 },
    'locks/acquire': { session: 'ann:large', id: 'large', wants: [{ lock: 'large', mode: 'shared' }] },
  })) {
    const [status, body] = await socket.call(`/commands/${name}`, { token, body: JSON.stringify(input) })
    is(status, 200, body)
  }

  const routes = (await readRoutes(url)).filter(isOperation)
  ok(routes.length > 70)

  // Commands come last, because they change what the reads select.
  routes.sort((a, b) => Number(b.isRead) - Number(a.isRead))
  const faults: string[] = []
  for (const route of routes) {
    const count = await sendFullFrame(url, route)
    if (count === 0 || (count > 2 && !mayFinishTogether(route))) faults.push(`${route.template}: ${count}`)
  }

  equal(faults, [])
})

test.run()
