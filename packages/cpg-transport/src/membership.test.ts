// Memberships and channels on simulated handles, for cases that a real daemon does not produce on demand.

import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises'
import type { TransportEvent } from '@quorate/core/ports'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { CpgChannel } from './channel.ts'
import { Cpg } from './cpg.ts'
import { type CpgHandlers, type CpgReason, toGroupChange } from './cpg-events.ts'
import { Membership } from './membership.ts'
import { Quorum } from './quorum.ts'
import { RetryTimer } from './retry-timer.ts'

const self = { nodeid: 1, pid: 7 }
const options = { messageBytesMax: 1000, queueBytesMax: 1000, queueMessagesMax: 10, packBytesMax: 100 }

/** A handle that reports the join only when it is closed, as if the ring had formed only then. */
class LateCpg {
  readonly self = self
  readonly atomicBytesMax = 1000
  readonly open = true
  readonly #handlers: CpgHandlers

  constructor(handlers: CpgHandlers) {
    this.#handlers = handlers
  }

  async join(): Promise<void> {}

  mcast(): boolean {
    return false
  }

  async close(): Promise<void> {
    await turn()
    const member = { ...self, reason: 'JOIN' } as const
    this.#handlers.confchg?.({ group: 'g', members: [member], joined: [member], left: [] })
    this.#handlers.totemConfchg?.({ ring: { nodeid: 1, seq: 4n }, nodeids: [1] })
  }
}

/** Runs `work` with timers that fire immediately. */
async function withInstantTimers<T>(work: () => Promise<T>): Promise<T> {
  const { setTimeout } = globalThis
  globalThis.setTimeout = ((callback: (value: unknown) => void, _ms: number, value: unknown) =>
    setTimeout(callback, 0, value)) as typeof setTimeout
  return work().finally(() => {
    globalThis.setTimeout = setTimeout
  })
}

test('a join that timed out reports nothing, even if a view arrives before the handles close', async () => {
  const { open: openCpg } = Cpg
  const { open: openQuorum } = Quorum

  Cpg.open = async (handlers = {}) => new LateCpg(handlers) as unknown as Cpg
  Quorum.open = async () => ({ type: 'set', track() {}, async close() {} }) as unknown as Quorum

  const reported: (TransportEvent['type'] | 'joined' | 'ended')[] = []
  const listener = {
    joined: () => void reported.push('joined'),
    event: ({ type }: TransportEvent) => void reported.push(type),
    ended: () => void reported.push('ended'),
  }

  try {
    const membership = await Membership.open(options, listener)
    const failure = await withInstantTimers(() => membership.join('g').catch(String))

    match(String(failure), /No view arrived within 30 s/)

    await membership.close()
  } finally {
    Cpg.open = openCpg
    Quorum.open = openQuorum
  }

  equal(reported, [])
})

test('a confchg belongs to a ring change if it reports nodes that went up or down', () => {
  const withReason = (reason: CpgReason) => ({ ...self, reason })
  const change = (reason: CpgReason) => ({ group: 'g', members: [], joined: [], left: [withReason(reason)] })

  for (const reason of ['NODEDOWN', 'NODEUP'] as const) is(toGroupChange(change(reason)).ringChanging, true)
  for (const reason of ['JOIN', 'LEAVE', 'PROCDOWN'] as const) {
    is(toGroupChange(change(reason)).ringChanging, false)
  }

  const both = { group: 'g', members: [], joined: [withReason('NODEUP')], left: [withReason('NODEDOWN')] }
  const { joined, left } = toGroupChange(both)
  equal([joined, left], [[withReason('NODEUP')], [{ ...self, reason: 'node-lost' }]])
})

test("Corosync's reason for a departure is converted to a `LeaveReason`", () => {
  const reasons = ['LEAVE', 'PROCDOWN', 'NODEDOWN', 'UNDEFINED'] as const
  const left = reasons.map((reason) => ({ ...self, reason }))

  equal(
    toGroupChange({ group: 'g', members: [], joined: [], left }).left.map(({ reason }) => reason),
    ['left', 'process-died', 'node-lost', 'node-lost'],
  )
})

/** Number of handles that were not freed yet. */
let openHandles = 0

/** A handle whose daemon rejects messages until `hasRoom` is set. */
class BusyCpg {
  readonly self = self
  readonly atomicBytesMax = 1000
  readonly open = true
  hasRoom = false
  readonly #handlers: CpgHandlers

  constructor(handlers: CpgHandlers) {
    openHandles += 1
    this.#handlers = handlers
  }

  async join(): Promise<void> {
    const member = { ...self, reason: 'JOIN' } as const
    setImmediate(() => {
      this.#handlers.confchg?.({ group: 'g', members: [member], joined: [member], left: [] })
      this.#handlers.totemConfchg?.({ ring: { nodeid: 1, seq: 4n }, nodeids: [1] })
      afterView()
    })
  }

  expel(): void {
    this.#handlers.confchg?.({ group: 'g', members: [], joined: [], left: [{ ...self, reason: 'LEAVE' }] })
  }

  mcast(): boolean {
    return this.hasRoom
  }

  async close(): Promise<void> {
    this.#free()
  }

  #free = (): void => {
    this.#free = () => {}
    openHandles -= 1
  }
}

class IdleQuorum extends BusyCpg {
  readonly type = 'set'

  track(): void {}
}

let cpg: BusyCpg

/** Called right after the first view of a handle, in the same turn of the event loop. */
let afterView = (): void => {}
const { open: openCpg } = Cpg
const { open: openQuorum } = Quorum

test.before(() => {
  Cpg.open = async (handlers = {}) => {
    cpg = new BusyCpg(handlers)
    return cpg as unknown as Cpg
  }
  Quorum.open = async () => new IdleQuorum({}) as unknown as Quorum
})

test.after(() => {
  Cpg.open = openCpg
  Quorum.open = openQuorum
})

test('a join that cannot open one of its handles frees the others', async () => {
  const { open } = Quorum

  Quorum.open = () => Promise.reject(new Error('The daemon has died.'))
  const failure = await CpgChannel.join('g', options, () => {})
    .catch(String)
    .finally(() => {
      Quorum.open = open
    })

  match(String(failure), /The daemon has died/)
  is(openHandles, 0)
})

test('a channel that is closing does not report room for new messages', async () => {
  const reported: string[] = []
  const channel = await CpgChannel.join('g', options, ({ type }) => void reported.push(type))

  await turn()
  // Fill the send queue.
  while (channel.send(new Uint8Array(90)));
  const closed = channel.close()
  cpg.hasRoom = true
  await closed

  equal(reported, ['view'])
})

test('a channel reports when it has room again', async () => {
  const reported: string[] = []
  const channel = await CpgChannel.join('g', options, ({ type }) => void reported.push(type))

  while (channel.send(new Uint8Array(90)));
  cpg.hasRoom = true
  await waitUntil(() => reported.includes('drain'))

  is(channel.send(new Uint8Array(90)), true)

  await channel.close()
})

test('closing a channel during a rejoin frees all handles, even if the daemon then removes this process', async () => {
  const channel = await CpgChannel.join('g', options, () => {})
  await turn()
  const closed = new Promise((resolve) => {
    afterView = () => {
      afterView = () => {}
      resolve(channel.close())
      cpg.expel()
    }
  })

  // The first expulsion makes the channel rejoin, which triggers `afterView`.
  cpg.expel()
  await closed
  await waitUntil(() => openHandles === 0)
})

test('a retry timer that is started twice makes one attempt, and can be started again', async () => {
  let calls = 0
  const timer = new RetryTimer(() => calls++)

  timer.start()
  timer.start()
  await waitUntil(() => calls >= 1)
  await sleep(50)
  is(calls, 1)

  timer.start()
  await waitUntil(() => calls >= 2)
  await sleep(50)
  is(calls, 2)
})

test('a retry timer that is stopped makes no attempt', async () => {
  let calls = 0
  const timer = new RetryTimer(() => calls++)

  timer.start()
  timer.stop()
  await sleep(30)

  is(calls, 0)
})

test("a retry timer's delay doubles, up to 20 ms", async () => {
  const callTimesMs: number[] = []
  const timer = new RetryTimer(() => {
    callTimesMs.push(performance.now())
    if (callTimesMs.length < 6) timer.start()
  })
  const startMs = performance.now()

  timer.start()
  await waitUntil(() => callTimesMs.length >= 6)

  // The delays are 1 + 2 + 4 + 8 + 16 + 20 ms, but each timer may fire a millisecond early.
  const elapsedMs = performance.now() - startMs
  ok(elapsedMs >= 45, `six attempts within ${elapsedMs} ms`)

  timer.stop()
})

test.run()
