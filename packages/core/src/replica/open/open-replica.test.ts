// An `openReplica` call that fails or is cancelled must not leak any resources.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Channel, Transport, TransportEvent, TransportListener } from '../../ports/transport.ts'
import { type CounterReplica, counter, failureOf, onCluster } from '../cluster.test-support.ts'
import { systemClock } from './clock.ts'
import { openReplica } from './open-replica.ts'
import type { ReplicaOptions } from './options.ts'

const test = suite('opening a replica')

/** The system's clock. It counts the timers that are running. */
class CountingClock implements Clock {
  running = 0

  monotonicMs(): number {
    return systemClock.monotonicMs()
  }

  wallMs(): number {
    return systemClock.wallMs()
  }

  setTimer(delayMs: number, fire: () => void): () => void {
    let isFinished = false
    const finish = (): void => {
      if (!isFinished) this.running -= 1
      isFinished = true
    }

    this.running += 1
    const cancel = systemClock.setTimer(delayMs, () => {
      finish()
      fire()
    })

    return () => {
      finish()
      cancel()
    }
  }
}

test('a storage backend cannot be passed to two replicas, even after the first was closed', async () => {
  const machine = defineMachine({
    name: 'counter',
    version: 1,
    initial: () => ({ value: 0 }),
    reducers: { add: (state, by: number) => (state.value += by) },
  })

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const storage = new MemoryDisk().open()
  const open = (group: string) => openReplica({ machine, group, transport, voters: [1], storage })
  const replica = await open('first')

  const rejection = (): Promise<string> => open('second').then(String, String)
  assert.match(await rejection(), /storage was already given to a replica/)
  assert.is(await replica.submit.add(1), 1)

  await replica.close()
  assert.match(await rejection(), /Open a new storage for each call/)
})

test('a failed openReplica leaves no timer behind', async () => {
  const machine = defineMachine({
    name: 'stateless',
    version: 1,
    initial: () => {
      throw new Error('a bug of the machine')
    },
    reducers: {},
  })

  const clock = new CountingClock()
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)

  const opening = openReplica({ machine, group: 'none', transport, voters: [1], clock })

  assert.match(String(await opening.catch(String)), /a bug of the machine/)
  assert.is(clock.running, 0)
})

test('openReplica closes the storage if an option is invalid', async () => {
  const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const disk = new MemoryDisk()

  for (const invalid of [{ overload: 'never' }, { group: '' }, { voters: [] }]) {
    const options = { machine, group: 'g', transport, voters: [1], storage: disk.open(), ...invalid }
    const opening = openReplica(options as unknown as ReplicaOptions)
    assert.is(await opening.catch(({ code }) => code), 'BadOption')
  }

  // This throws if the last storage was left open.
  await disk.open().close()
})

test('a part that fails to close does not release the vote while the channel is still open', async () => {
  const node = new MemoryNetwork({ nodes: [1] }).node(1)
  const closed: string[] = []
  const transport: Transport = {
    ...node,
    trackFailureDetection: async () => ({ ms: 1_000, close: () => Promise.reject(new Error('no daemon')) }),
    voteLock: { take: async () => ({ release: async () => void closed.push('vote') }) },
    async join(...args) {
      const channel = await node.join(...args)
      const close = channel.close.bind(channel)
      channel.close = async () => {
        await nextTurn()
        await close()
        closed.push('channel')
      }
      return channel
    },
  }
  const replica = await openReplica({ machine: counter, group: 'g', transport, voters: [1] })

  assert.match(await replica.close().then(String, String), 'no daemon')

  assert.equal(closed, ['channel', 'vote'])
})

// A hung daemon never responds to the transport. The caller can cancel `openReplica` with `signal`.

const network = new MemoryNetwork({ nodes: [1, 2] })
const node = network.node(1)

/** Opens a replica, and fires the signal once the transport waits. Returns the error's code. */
async function openAndAbort(createOverrides: (abort: () => void) => Partial<Transport>): Promise<string> {
  const controller = new AbortController()
  const transport = { ...node, ...createOverrides(() => controller.abort()) }
  return failureOf(openReplica({ machine: counter, group: 'g', transport, signal: controller.signal }))
}

for (const method of ['configuredNodes', 'nodeid', 'join'] as const) {
  test(`the signal aborts openReplica while it waits for the transport's ${method}`, async () => {
    const wait = (abort: () => void) => () => {
      setImmediate(abort)
      return new Promise<never>(() => {})
    }

    assert.is(await openAndAbort((abort) => ({ [method]: wait(abort) })), 'Aborted')
  })
}

test('a join that succeeds after the signal has fired is undone', async () => {
  const memberCounts: number[] = []
  const listener = (event: TransportEvent): void => {
    if (event.type === 'view') memberCounts.push(event.members.length)
  }
  const witness = await network.node(2).join('g', listener)
  let resumeJoin = (): void => {}

  const join =
    (abort: () => void): Transport['join'] =>
    async (...args) => {
      setImmediate(abort)
      await new Promise<void>((resolve) => {
        resumeJoin = resolve
      })
      return node.join(...args)
    }

  assert.is(await openAndAbort((abort) => ({ join: join(abort) })), 'Aborted')

  resumeJoin()
  await waitUntil(
    () => memberCounts.includes(2) && memberCounts.at(-1) === 1,
    'the process has joined and left',
  )
  await witness.close()
})

test('if a late join cannot be undone, the process continues', async () => {
  let hasClosed = false
  const close = async (): Promise<void> => {
    hasClosed = true
    throw new Error('the daemon has died')
  }

  const join = (abort: () => void) => async () => {
    abort()
    await new Promise(setImmediate)
    return { close } as Channel
  }

  assert.is(await openAndAbort((abort) => ({ join: join(abort) })), 'Aborted')

  // An unhandled rejection would fail this test file.
  await waitUntil(() => hasClosed, 'the channel is closed')
})

// If a node's daemon returns with another node id, the replica stops: its vote and its storage belong to the
// old id.

/** Keeps the listener of the channel, so that a test can send events to it. */
class TappedTransport implements Transport {
  listener: TransportListener = () => {}
  readonly #transport: Transport

  constructor(transport: Transport) {
    this.#transport = transport
  }

  nodeid(): ReturnType<Transport['nodeid']> {
    return this.#transport.nodeid()
  }

  get voteLock(): NonNullable<Transport['voteLock']> {
    return this.#transport.voteLock as NonNullable<Transport['voteLock']>
  }

  join(group: string, listener: TransportListener): ReturnType<Transport['join']> {
    this.listener = listener
    return this.#transport.join(group, listener)
  }
}

test(
  'a replica stops when its node returns with another id',
  onCluster(async (cluster) => {
    const tapped = new TappedTransport(cluster.network.node(1))
    const [first] = (await cluster.openAll((nodeid) => (nodeid === 1 ? { transport: tapped } : {}))) as [
      CounterReplica,
    ]
    const stopped = first.once('stopped')
    const { self } = first.status

    // Returning with the same id is harmless.
    tapped.listener({ type: 'down', error: new Error('the daemon has died') })
    tapped.listener({ type: 'up', self })
    assert.is(first.status.ended, null)

    tapped.listener({ type: 'down', error: new Error('the daemon has died') })
    tapped.listener({ type: 'up', self: { ...self, nodeid: 2 } })
    assert.match((await stopped).error.message, /node 1/)
    assert.is(first.status.self.nodeid, 1)
  }),
)

test.run()
