// Tests how an operation's code resumes after each kind of wait that the framework offers.

import { EventEmitter, once } from 'node:events'
import { defineMachine, Table } from '@quorate/core'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { ScarceTurns } from '@quorate/test-support/scarce-turns'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup, defineService, operationsOf } from '../../index.ts'
import type { Call } from '../../service/call.ts'

const machine = defineMachine({
  name: 'waits',
  version: 1,
  initial: () => ({ rows: new Table([['a', 1]]), count: 0 }),
  rejections: ['no'],
  reducers: {
    count: (state) => ++state.count,
    reject(_state, _, ctx) {
      throw ctx.rejection('no')
    },
  },
})

type Handler = (call: Call<typeof machine>) => Promise<unknown>

let handler: Handler
const define = operationsOf<typeof machine>()
const common = { role: 'client', waits: true, input: z.void(), result: z.unknown() } as const
const service = defineService({
  machine,
  commands: { run: define.command({ ...common, run: (_, call) => handler(call) }) },
  queries: { look: define.query({ ...common, run: (_, call) => handler(call as never) }) },
})

const callWaits = {
  read: (call) => call.read(() => 0),
  page: (call) => call.page({ limit: 1 }, ({ rows }) => rows),
  until: (call) => call.until(() => true, Boolean),
  submit: (call) => call.submit.count(),
} satisfies Record<string, Handler>

const waits: Record<string, Handler> = {
  ...callWaits,
  rejection: (call) => call.submit.reject(),
  wake(call) {
    const before = call.node.state.count
    void call.node.submit.count()
    return call.until(({ count }) => count > before, Boolean)
  },
  'node.read': ({ node }) => node.read(() => 0),
  'node.barrier': ({ node }) => node.barrier(),
  'node.probe': ({ node }) => node.probe(),
  'node.after': ({ node }) => node.after(Promise.resolve(), () => 0),
}

const test = suite('resumption')
const gate = new EventEmitter().setMaxListeners(0)
let group: DevGroup<typeof machine>

test.before(async () => {
  group = await DevGroup.open(service, { log: null, limits: patientLimits })
})

test.after(() => group.close())

const callCount = 20

/** Starts the wait in all calls of a frame concurrently. Returns the most calls that resumed in one turn. */
async function countPerTurn(wait: Handler, path: string, options: object): Promise<number> {
  using socket = await RawSocket.open(group.url(1))
  using turns = new ScarceTurns()

  handler = (call) => once(gate, 'open').then(() => wait(call).finally(turns.step))
  socket.sendFrame(callCount, path, { options })
  await waitUntil(() => gate.listenerCount('open') === callCount)

  gate.emit('open')
  await waitUntil(() => turns.steps === callCount)
  return turns.stepsPerTurnMax
}

test("code that resumes after any framework wait counts toward the node's turn", async () => {
  const counts: Record<string, number> = {
    stale: await countPerTurn(callWaits.read, '/queries/look', { stale: true }),
  }

  for (const [name, wait] of Object.entries(waits)) {
    counts[name] = await countPerTurn(wait, '/commands/run', { holdMs: 50_000 })
  }

  equal(
    Object.entries(counts).filter(([, count]) => count !== 1),
    [],
  )
})

/** Returns whether a call gets past a wait, if its client disconnects after the step `first`. */
async function survivesDisconnect(first: Handler, wait: Handler): Promise<boolean> {
  using socket = await RawSocket.open(group.url(1))

  handler = async (call) => {
    await first(call)
    socket.webSocket.terminate()
    await waitUntil(() => call.isClosed)
    const [{ status }] = await Promise.allSettled([wait(call)])
    gate.emit('settled', status)
  }

  socket.sendFrame(1, '/commands/run')
  const [status] = await once(gate, 'settled')
  return status === 'fulfilled'
}

test('a call stops when its client disconnects, unless it already submitted its command', async () => {
  for (const [name, wait] of Object.entries(callWaits)) {
    is(await survivesDisconnect(callWaits.read, wait), false, name)
    if (name !== 'submit') is(await survivesDisconnect(callWaits.submit, wait), true, name)
  }
})

test.run()
