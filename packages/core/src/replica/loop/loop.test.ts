// Messages from a hostile process (R4.1, R4.8). Corosync lets any process on its nodes multicast into a
// group. The group must still confirm commands and lose none, and no replica may stop or archive its state.

import { setImmediate as turn } from 'node:timers/promises'
import { isSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { type Incarnation, type Member, sameMember } from '../../model/identity.ts'
import type { Channel, Transport, TransportEvent } from '../../ports/transport.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { encodeBody } from '../../wire/entry-bytes.ts'
import { decodeMessage, encodeMessage } from '../../wire/message-bytes.ts'
import {
  byteMutations,
  changeField,
  inTheNameOf,
  oneOf,
  repairChecksum,
} from '../../wire/mutations.test-support.ts'
import { type CounterReplica, counter } from '../cluster.test-support.ts'
import { IdleClock } from '../open/clock.test-support.ts'
import { openReplica } from '../open/open-replica.ts'
import { Outbox } from './outbox.ts'

const test = suite('event loop')
const allSeeds = process.env['QUORATE_TEST_ALL'] === '1' ? 50 : 3
const seeds = isSample ? 1 : allSeeds
const commandsPerRun = 100

/** Voters on nodes 1 to 3. Other members may join on any of the nodes 1 to 4. */
class Harness {
  readonly network = new MemoryNetwork({ nodes: [1, 2, 3, 4], schedule: 'manual' })
  readonly replicas: CounterReplica[] = []
  archived = 0
  readonly #clock = new IdleClock()

  static async start(): Promise<Harness> {
    const harness = new Harness()
    await harness.until(Promise.all([1, 2, 3].map((nodeid) => harness.open(harness.network.node(nodeid)))))
    await harness.until(Promise.all(harness.replicas.map((replica) => replica.ready())))
    return harness
  }

  async open(transport: Transport): Promise<CounterReplica> {
    const options = { machine: counter, group: 'test', voters: [1, 2, 3], clock: this.#clock }
    const replica = await openReplica({ ...options, transport })
    replica.on('warning', ({ notice }) => {
      if (notice === 'archived') this.archived += 1
    })

    this.replicas.push(replica)
    return replica
  }

  /** Processes all events until `work` settles. */
  async until<T>(work: Promise<T>): Promise<T> {
    const endMs = this.#clock.monotonicMs() + 600_000
    let isDone = false
    const markDone = (): void => {
      isDone = true
    }
    work.then(markDone, markDone)

    while (!isDone) {
      this.network.drain()
      await turn()
      if (isDone || this.network.step()) continue
      if (this.#clock.monotonicMs() > endMs) {
        throw new Error('The group has confirmed nothing for ten minutes')
      }

      this.#clock.advance()
    }

    return work
  }

  isReplica(member: Member): boolean {
    return this.replicas.some(({ status }) => sameMember(status.self, member))
  }

  checkHealth(): void {
    for (const { status } of this.replicas) assert.is(status.ended, null, String(status.ended))
    assert.is(this.archived, 0)
  }

  close(): Promise<unknown> {
    return this.until(Promise.all(this.replicas.map((replica) => replica.close())))
  }
}

/** Sends changed copies of the replicas' messages, with valid checksums. */
class Mutator {
  readonly #choose: ReturnType<typeof choiceFrom>
  readonly #received: Uint8Array[] = []
  #channel: Channel | undefined

  constructor(seed: number) {
    this.#choose = choiceFrom(seed)
  }

  async join(harness: Harness, nodeid: number): Promise<void> {
    const listener = (event: TransportEvent): void => {
      if (event.type === 'message' && harness.isReplica(event.from)) this.#received.push(event.bytes)
    }
    this.#channel = await harness.until(harness.network.node(nodeid).join('test', listener))
  }

  /** @param speaksForItself whether the messages name this process as sender, instead of the original one */
  send(speaksForItself: boolean): void {
    const choose = this.#choose
    const received = this.#received
    const channel = this.#channel as Channel

    const original = Uint8Array.from(oneOf(choose, choose(2) === 0 ? received.slice(-20) : received))
    const self = { ...channel.self, incarnation: 4711 as Incarnation }
    const message = speaksForItself ? inTheNameOf(original, self) : original
    const bytes =
      choose(4) > 0 ? changeField(message, choose) : oneOf(choose, byteMutations)(message, choose, received)
    // The checksum takes bytes 4 to 7, so a shorter message has none to repair.
    channel.send(bytes.length < 8 ? bytes : repairChecksum(bytes))
  }
}

async function runSeed(seed: number, nodeid: number, speaksForItself: boolean): Promise<void> {
  const harness = await Harness.start()
  const mutator = new Mutator(seed)
  await mutator.join(harness, nodeid)
  await harness.until(harness.replicas[0]?.submit.add(0) as Promise<number>)

  for (let count = 1; count <= commandsPerRun; count++) {
    // A new ring starts a round. The mutator then also sends changed copies of the round's messages, such as
    // PREPARE.
    if (count % 10 === 0) harness.network.reform([1, 2, 3, 4])
    const replica = harness.replicas[count % 3] as CounterReplica
    const added = replica.submit.add(1)
    for (let sent = 0; sent < 5; sent++) {
      mutator.send(speaksForItself)
      harness.network.step()
    }

    assert.is(await harness.until(added), count)
    harness.checkHealth()
  }

  await harness.close()
}

for (const nodeid of [1, 4]) {
  for (const speaksForItself of [false, true]) {
    const identity = speaksForItself ? 'in its own name' : 'in the name of replicas'

    test(`the group confirms commands although a process on node ${nodeid} sends forged messages ${identity}`, async () => {
      for (let seed = 1; seed <= seeds; seed++) {
        try {
          await runSeed(seed, nodeid, speaksForItself)
        } catch (cause) {
          throw new Error(`Seed ${seed}: ${(cause as Error).message}`, { cause })
        }
      }
    })
  }
}

/** Replaces the commands in a replica's messages with three bytes. */
function withoutCommands(transport: Transport): Transport {
  const damaged = (bytes: Uint8Array): Uint8Array => {
    const decoded = decodeMessage(bytes)
    if (!decoded.ok || decoded.message.type !== 'propose') return bytes
    const { message } = decoded
    if (message.body.type !== 'commands') return bytes

    const body = { ...message.body, commands: Uint8Array.of(1, 2, 3) }
    return encodeMessage(decoded, { ...message, body, payload: encodeBody(body) })
  }

  return {
    ...transport,
    async join(group, listener) {
      const channel = await transport.join(group, listener)
      const { self, messageBytesMax } = channel
      const send = (bytes: Uint8Array): boolean => channel.send(damaged(bytes))
      return { group, self, messageBytesMax, send, close: () => channel.close() }
    },
  }
}

test('a message whose commands cannot be read is dropped by every replica', async () => {
  const harness = await Harness.start()
  const learner = await harness.until(harness.open(withoutCommands(harness.network.node(4))))

  await harness.until(learner.ready())
  const lost = learner.submit.add(100).catch((error) => error.code)
  assert.is(await harness.until(harness.replicas[0]?.submit.add(1) as Promise<number>), 1)

  harness.checkHealth()
  assert.equal(
    harness.replicas.map(({ status }) => status.unreadable.damaged),
    [1, 1, 1, 1],
  )

  await harness.close()
  assert.is(await lost, 'Closed')
})

// Messages that wait because the transport accepts none (R4.7).

/** Returns an outbox on a transport that accepts `room` messages of one byte. */
function makeOutbox(room: number): { outbox: Outbox; sent: number[]; makeRoom(count: number): void } {
  const sent: number[] = []
  let left = room
  const outbox = new Outbox(([byte]) => {
    if (left === 0) return false
    left -= 1
    sent.push(byte as number)
    return true
  })

  const makeRoom = (count: number): void => {
    left += count
    outbox.flush()
  }

  return { outbox, sent, makeRoom }
}

test('messages that the transport rejected are sent before later ones', () => {
  const { outbox, sent, makeRoom } = makeOutbox(1)

  for (const byte of [1, 2, 3]) outbox.send('propose', Uint8Array.of(byte))
  makeRoom(1)
  outbox.send('propose', Uint8Array.of(4))
  makeRoom(9)

  assert.equal(sent, [1, 2, 3, 4])
})

test('the outbox keeps only the latest PREPARE, PROMISE, REFUSE, ACK, PROBE, SEEN and FETCH', () => {
  const { outbox, sent, makeRoom } = makeOutbox(0)

  outbox.send('propose', Uint8Array.of(1))

  for (let i = 0; i < 10_000; i++) {
    for (const type of ['prepare', 'promise', 'refuse', 'ack', 'probe', 'seen', 'fetch'] as const) {
      outbox.send(type, Uint8Array.of(i % 256))
    }
  }

  makeRoom(9)

  // The PROPOSE, followed by the last message of each of the seven types.
  const last = 9999 % 256
  assert.equal(sent, [1, ...Array.from({ length: 7 }, () => last)])
})

test('the outbox keeps every PROPOSE and CHUNK', () => {
  const { outbox, sent, makeRoom } = makeOutbox(0)

  for (const type of ['propose', 'propose', 'snapshot', 'snapshot', 'entries', 'entries'] as const) {
    outbox.send(type, Uint8Array.of(sent.length))
  }

  makeRoom(9)

  assert.is(sent.length, 6)
})

test('the outbox drops the messages of a membership that has ended', () => {
  const { outbox, sent, makeRoom } = makeOutbox(0)

  outbox.send('propose', Uint8Array.of(1))
  outbox.clear()
  makeRoom(9)

  assert.equal(sent, [])
})

test.run()
