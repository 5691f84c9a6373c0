import type { Nemesis } from '@quorate/testkit'
import { type ReplicaSlot, type StatusSummary, type Wait, waitFor } from '@quorate/testkit/internal/nemesis'
import { test } from 'uvu'
import { match } from 'uvu/assert'
import { untilCurrent } from './calm.ts'

type Part = Pick<StatusSummary, 'primary' | 'members' | 'ended'>

/** Returns a cluster whose replicas never change. A wait fails immediately if its condition does not hold. */
function fakeCluster(...statuses: readonly Part[]): Nemesis<ReplicaSlot> {
  const services = statuses.map((status) => ({ process: { request: async () => status } }))
  const untilDone = (wait: Wait<true>): Promise<true> => waitFor({ ...wait, timeoutMs: 0 })
  return { services, untilDone } as unknown as Nemesis<ReplicaSlot>
}

const current = { primary: true, members: [1, 2, 3], ended: null }

test('untilCurrent resolves when every replica is up to date', async () => {
  await untilCurrent(fakeCluster(current, current, current))
})

test('untilCurrent fails if one replica is stuck, alone or stopped, even though a majority works', async () => {
  for (const [stuck, message] of [
    [{ ...current, primary: false }, /for all replicas to be up to date/],
    [{ ...current, members: [3] }, /for all replicas to be up to date/],
    [{ ...current, ended: 'Its disk is full.' }, /has stopped, so it cannot catch up: Its disk is full/],
  ] as const) {
    const waiting = untilCurrent(fakeCluster(current, current, stuck))
    match(String(await waiting.catch(String)), message)
  }
})

test.run()
