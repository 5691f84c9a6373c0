// From protocol version 4, nothing that a caller or a reader sees lets it predict another call's ids.

import { inspect } from 'node:util'
import { test } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import type { StoreId } from '../../model/identity.ts'
import { openReplica } from '../../replica/open/open-replica.ts'
import { ChunkDecoder } from '../data/chunk-decoder.ts'
import { defineMachine } from '../define/define-machine.ts'
import { commands, incarnation, process, startedState, view } from '../machine.test-support.ts'
import type { ReplicatedState } from '../state/replicated-state.ts'

const machine = defineMachine({
  name: 'invitations',
  version: 1,
  initial: () => ({ changes: [] as unknown[] }),
  reducers: { draw: (_, __, ctx) => [ctx.id(), ctx.id(), ctx.random(), Math.random()] },
  onMembership: (state, change) => void state.changes.push(change),
})

/** Returns the ids and numbers of two commands. */
function draw(replicated: ReplicatedState): unknown[] {
  const { outcomes } = replicated.apply(replicated.index + 1, commands([['draw'], ['draw']]), incarnation(1))
  return outcomes.flatMap((outcome) => (outcome.type === 'result' ? outcome.result : []))
}

/** Starts a group whose only difference from others is its voter's store id, which no reader sees. */
function start(storeId: number, protocol: number): ReplicatedState {
  const participants = [{ ...process(1), storeId: storeId as StoreId }]
  return startedState(machine, { participants, protocol, guard: false })
}

test('ids and numbers depend on the store ids, but only from protocol version 4', () => {
  equal(draw(start(1, 3)), draw(start(2, 3)))

  is(new Set([...draw(start(1, 4)), ...draw(start(2, 4))]).size, 16)
})

test('the ids and numbers of protocol version 4 never change', () => {
  const values = draw(start(1, 4))

  equal(values.slice(0, 4), [
    '4e4d5ed8-4a9c-836d-9807-feb354658cd5',
    '215c6912-a1be-8669-ac93-bdbd4bf79148',
    0.9441448854870479,
    0.7029634465754602,
  ])
  match(String(values[4]), /^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
})

test('a group that switches to protocol version 4 gets a secret', () => {
  const values = [1, 2].flatMap((storeId) => {
    const replicated = start(storeId, 3)
    const participants = [{ ...process(1), storeId: storeId as StoreId }]
    replicated.apply(2, view({ participants, guard: false }), incarnation(1))
    return draw(replicated)
  })

  is(new Set(values).size, 16)
})

test('no reader of a replica sees a store id or the secret', async () => {
  const disk = new MemoryDisk()
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const options = { machine, group: 'g', transport, voters: [1], storage: disk.open(), history: {} }
  await using replica = await openReplica(options)
  const events: unknown[] = []
  for (const name of ['view', 'epoch', 'voters'] as const) replica.on(name, (event) => events.push(event))
  await replica.submit.draw()

  const { record, snapshot } = replica.internals.captureApplied()
  const decoder = new ChunkDecoder()
  for await (const chunk of snapshot?.chunks ?? []) decoder.add(chunk)
  const { secret } = (decoder.finish() as { secret: string }[])[4] ?? {}
  ok(secret)

  const views = [
    replica.status,
    replica.state,
    replica.admin.inspect(100),
    [...replica.history.entries()],
    events,
  ]
  const visible = inspect(views, { depth: null, maxArrayLength: null })
  match(visible, 'incarnation')
  not.match(visible, secret)
  not.match(visible, String(record.storeId))
})

test.run()
