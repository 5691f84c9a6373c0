import type { Member } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { decodeFrame, type Fragment, fragmentHeaderBytes, wholeHeaderBytes } from './frames.ts'
import { Reassembly } from './reassembly.ts'
import { SendQueue, type SendQueueLimits } from './send-queue.ts'

/** Messages of up to 16 bytes are sent whole. Longer ones are sent in fragments of up to 4 bytes. */
const atomicBytesMax = fragmentHeaderBytes + 4
const wholeBytesMax = atomicBytesMax - wholeHeaderBytes

/** A simulated daemon with a send queue. It accepts `room` CPG messages, and rejects later ones. */
class Daemon {
  room = Number.POSITIVE_INFINITY
  attempts = 0

  /**
   * Accepted CPG messages: a whole message as its text, a fragment as number:index/count=part, a pack as
   * text+text.
   */
  readonly accepted: string[] = []

  readonly fragments: Fragment[] = []
  readonly queue: SendQueue

  constructor(limits: Partial<SendQueueLimits> = {}) {
    const queueLimits = {
      atomicBytesMax,
      packBytesMax: 0,
      queueBytesMax: 1000,
      queueMessagesMax: 1000,
      ...limits,
    }
    this.queue = new SendQueue((buffers) => this.#multicast(Buffer.concat(buffers)), queueLimits)
  }

  send(text: string): boolean {
    return this.queue.send(Buffer.from(text))
  }

  #multicast(bytes: Buffer): boolean {
    this.attempts++
    if (this.accepted.length >= this.room) return false

    const frame = decodeFrame(bytes)
    if (frame?.type === 'whole') this.accepted.push(Buffer.from(frame.bytes).toString())
    if (frame?.type === 'pack') {
      this.accepted.push(frame.messages.map((bytes) => Buffer.from(bytes)).join('+'))
    }
    if (frame?.type === 'fragment') {
      this.fragments.push(frame)
      const { number, index, count, part } = frame
      this.accepted.push(`${number}:${index}/${count}=${Buffer.from(part)}`)
    }

    return true
  }
}

const long = 'abcdefghijklmnopq'
const longFragments = ['1:0/5=abcd', '1:1/5=efgh', '1:2/5=ijkl', '1:3/5=mnop', '1:4/5=q']
const firstFragment = { number: 1, index: 0 }
const lastFragment = { number: 1, index: 4 }

test('a message that fits into one CPG message is sent immediately', () => {
  const daemon = new Daemon()

  is(daemon.send(''), true)
  is(daemon.send('x'.repeat(wholeBytesMax)), true)
  equal(daemon.accepted, ['', 'x'.repeat(wholeBytesMax)])
  is(daemon.queue.empty, true)
})

test('messages that the daemon rejects are queued in order', () => {
  const daemon = new Daemon()

  daemon.room = 1
  for (const text of ['a', 'b', 'c']) is(daemon.send(text), true)
  equal([daemon.accepted, daemon.queue.empty, daemon.queue.needsFlush], [['a'], false, true])

  daemon.room = 2
  daemon.queue.flush()
  equal([daemon.accepted, daemon.queue.needsFlush], [['a', 'b'], true])

  daemon.room = 9
  is(daemon.send('d'), true)
  equal([daemon.accepted, daemon.queue.empty, daemon.queue.needsFlush], [['a', 'b', 'c', 'd'], true, false])
})

test('the queue copies a message that must wait, so the caller can reuse its buffer', () => {
  const daemon = new Daemon()
  daemon.room = 0

  const bytes = Buffer.from('abc')
  daemon.queue.send(bytes)
  bytes.fill('x')
  daemon.room = 1
  daemon.queue.flush()

  equal(daemon.accepted, ['abc'])
})

test('a full queue rejects messages until it has room', () => {
  for (const limits of [{ queueMessagesMax: 2 }, { queueBytesMax: 6 }]) {
    const daemon = new Daemon(limits)

    daemon.room = 0
    equal(
      ['aaa', 'bbb', 'ccc'].map((text) => daemon.send(text)),
      [true, true, false],
    )

    daemon.room = 1
    daemon.queue.flush()
    equal([daemon.send('ddd'), daemon.send('eee')], [true, false])

    daemon.room = 9
    daemon.queue.flush()
    equal(daemon.accepted, ['aaa', 'bbb', 'ddd'])
  }
})

test('an empty queue accepts a message of any size', () => {
  const daemon = new Daemon({ queueBytesMax: 1, queueMessagesMax: 1 })
  daemon.room = 0

  equal([daemon.send('xyz'), daemon.send('a')], [true, false])
})

test('the queue reports room once it is half empty, in messages and in bytes', () => {
  const daemon = new Daemon({ queueMessagesMax: 4, queueBytesMax: 100 })
  daemon.room = 0
  for (const text of ['a', 'b', 'c', 'd']) daemon.send(text)

  const hasRoom = [1, 2, 3, 4].map((room) => {
    daemon.room = room
    daemon.queue.flush()
    return daemon.queue.hasRoomFor(1)
  })

  equal(hasRoom, [false, true, true, true])

  daemon.send('x'.repeat(16))
  is(daemon.queue.hasRoomFor(1), true)

  const byteLimited = new Daemon({ queueMessagesMax: 100, queueBytesMax: 20 })
  byteLimited.room = 0
  byteLimited.send('x'.repeat(11))
  is(byteLimited.queue.hasRoomFor(1), false)
})

test('the queue reports no room for a message that it would reject', () => {
  const daemon = new Daemon({ queueBytesMax: 20 })

  daemon.room = 1
  for (const text of ['a', 'b', 'c']) daemon.send(text)
  is(daemon.send('x'.repeat(30)), false)
  equal([daemon.queue.hasRoomFor(1), daemon.queue.hasRoomFor(30)], [true, false])

  daemon.room = 9
  daemon.queue.flush()
  is(daemon.queue.hasRoomFor(30), true)
  is(daemon.send('x'.repeat(30)), true)
})

test('thousands of waiting messages are sent in order', () => {
  const daemon = new Daemon({ queueMessagesMax: 5000, queueBytesMax: 1e6 })
  daemon.room = 0

  const messages = Array.from({ length: 5000 }, (_, i) => String(i))
  for (const text of messages) daemon.send(text)
  for (daemon.room = 7; !daemon.queue.empty; daemon.room += 7) daemon.queue.flush()

  equal(daemon.accepted, messages)
})

// Long messages. `handleOwnFragment` reports that a fragment was delivered back to its sender, and its second
// argument says whether that completed the message.

test('a long message is sent in as few fragments as possible', () => {
  const daemon = new Daemon()
  is(daemon.send(long), true)
  equal(daemon.accepted, longFragments)
})

test('later messages wait until the last fragment was delivered', () => {
  const daemon = new Daemon()

  daemon.send(long)
  daemon.send('after')
  equal([daemon.accepted, daemon.queue.empty, daemon.queue.needsFlush], [longFragments, false, false])

  for (let i = 0; i < 4; i++) daemon.queue.handleOwnFragment({ number: 1, index: i }, false)
  equal(daemon.accepted, longFragments)

  daemon.queue.handleOwnFragment(lastFragment, true)
  equal([daemon.accepted, daemon.queue.empty], [[...longFragments, 'after'], true])
})

test('a long message pauses while the daemon rejects fragments', () => {
  const daemon = new Daemon()

  daemon.room = 2
  daemon.send(long)
  equal([daemon.accepted.length, daemon.queue.needsFlush], [2, true])

  daemon.room = 9
  daemon.queue.flush()
  equal([daemon.accepted, daemon.queue.needsFlush], [longFragments, false])
})

test('a long message counts as queued until its last fragment was delivered', () => {
  const daemon = new Daemon({ queueBytesMax: long.length })

  daemon.send(long)
  equal([daemon.send('a'), daemon.queue.hasRoomFor(1)], [false, false])

  daemon.queue.handleOwnFragment(lastFragment, true)
  equal([daemon.queue.hasRoomFor(1), daemon.send(long), daemon.send('a')], [true, true, false])
})

test('a view that interrupts a long message restarts it from the first fragment', () => {
  const daemon = new Daemon()

  daemon.send(long)
  daemon.queue.handleOwnFragment(firstFragment, false)
  daemon.queue.handleView()

  equal(daemon.accepted, [...longFragments, ...longFragments])
})

test('a view does not restart a long message if none of its fragments was delivered', () => {
  const daemon = new Daemon()

  daemon.send(long)
  daemon.queue.handleView()
  daemon.queue.handleView()
  equal(daemon.accepted, longFragments)

  daemon.queue.handleOwnFragment(lastFragment, true)
  is(daemon.queue.empty, true)
})

test('a view restarts a long message again only after one of its new fragments was delivered', () => {
  const daemon = new Daemon()

  daemon.send(long)
  daemon.queue.handleOwnFragment(firstFragment, false)
  daemon.queue.handleView()

  // The remaining fragments of the first attempt arrive in the new view and are ignored.
  daemon.queue.handleOwnFragment({ number: 1, index: 1 }, false)
  daemon.queue.handleView()
  equal(daemon.accepted, [...longFragments, ...longFragments])

  daemon.queue.handleOwnFragment(firstFragment, false)
  daemon.queue.handleView()
  is(daemon.accepted.length, 3 * longFragments.length)
})

test('a view also restarts a long message that was only partly sent', () => {
  const daemon = new Daemon()

  daemon.room = 2
  daemon.send(long)
  daemon.queue.handleOwnFragment(firstFragment, false)
  daemon.queue.handleView()
  daemon.room = 99
  daemon.queue.flush()

  equal(daemon.accepted, [...longFragments.slice(0, 2), ...longFragments])
})

test('a long message waits for the shorter ones before it', () => {
  const daemon = new Daemon()

  daemon.room = 0
  for (const text of ['first', long, 'last']) daemon.send(text)
  daemon.room = 99
  daemon.queue.flush()
  equal(daemon.accepted, ['first', ...longFragments])

  daemon.queue.handleOwnFragment(lastFragment, true)
  equal(daemon.accepted, ['first', ...longFragments, 'last'])
})

test('a member that skipped the interrupting view in a gap delivers a restarted message only once', () => {
  const sender = { nodeid: 1, pid: 1 }
  const daemon = new Daemon()
  daemon.send(long)
  daemon.queue.handleOwnFragment(firstFragment, false)
  daemon.queue.handleView()

  const receiver = new Reassembly(1000)
  const receive = (fragments: readonly Fragment[]): string[] =>
    fragments.flatMap((fragment) => receiver.add(sender, fragment)?.toString() ?? [])

  equal(receive(daemon.fragments.slice(0, longFragments.length)), [long])
  receiver.reset() // The new ring's view.
  equal(receive(daemon.fragments.slice(longFragments.length)), [])
})

/** A pack has room for two messages of 2 bytes, because its header and each message's length take 4 bytes. */
const packing = { packBytesMax: 16, atomicBytesMax: 24 }

test('small messages wait for the flush and are sent together', () => {
  const daemon = new Daemon(packing)

  is(daemon.send('a'), true)
  equal([daemon.accepted, daemon.queue.empty, daemon.queue.needsFlush], [[], false, true])

  daemon.send('b')
  daemon.queue.flush()
  equal([daemon.accepted, daemon.queue.empty], [['a+b'], true])
})

test('a message that does not fit into a pack starts the next pack', () => {
  const daemon = new Daemon(packing)

  for (const text of ['aa', 'bb', 'cc', '', '', 'd']) daemon.send(text)
  daemon.queue.flush()

  equal(daemon.accepted, ['aa+bb', 'cc+', '+d'])
})

test('a full pack is sent without a flush', () => {
  const daemon = new Daemon({ ...packing, queueMessagesMax: 100 })

  for (let i = 0; i < 16; i++) daemon.send('x')

  equal([daemon.accepted.length, daemon.queue.empty], [8, true])
})

test('a pack that the daemon rejected is retried only by a flush', () => {
  const daemon = new Daemon(packing)

  daemon.room = 0
  for (let i = 0; i < 100; i++) daemon.send('x')
  is(daemon.attempts, 1)

  daemon.room = 99
  daemon.queue.flush()
  equal([daemon.accepted.length, daemon.queue.empty], [50, true])
})

test('a message that fills a whole pack is sent immediately, after any small messages queued before it', () => {
  const daemon = new Daemon(packing)

  daemon.send('x'.repeat(9))
  equal(daemon.accepted, ['x'.repeat(9)])

  daemon.send('a')
  daemon.send('y'.repeat(9))
  equal(daemon.accepted, ['x'.repeat(9), 'a', 'y'.repeat(9)])
})

test('a long message keeps its place between small ones', () => {
  const daemon = new Daemon({ packBytesMax: 16 })

  for (const text of ['a', 'b', long, 'c', 'd']) daemon.send(text)
  daemon.queue.flush()
  equal(daemon.accepted, ['a+b', ...longFragments])

  daemon.queue.handleOwnFragment(lastFragment, true)
  equal(daemon.accepted, ['a+b', ...longFragments, 'c+d'])
})

// Random runs of send queues and reassembly on a simulated daemon. Members join and leave, a view can come
// between any two CPG messages, and the daemon often rejects messages. The test checks that all members of a
// view deliver the same messages. Each sender's messages must arrive once and in order.

const limits = { atomicBytesMax, packBytesMax: atomicBytesMax, queueBytesMax: 400, queueMessagesMax: 8 }

/** Returns numbers below `limit`, the same in each run: the upper bits of a linear congruential generator. */
function randomNumbers(seed: number): (limit: number) => number {
  let state = BigInt(seed)
  return (limit) => {
    state = (state * 6364136223846793005n + 1442695040888963407n) & 0xffff_ffff_ffff_ffffn
    return Number((state >> 33n) % BigInt(limit))
  }
}

/** A process that uses `SendQueue` and `Reassembly` in the same way as `Membership`. */
class Process {
  readonly self: Member

  /** CPG messages that the daemon has accepted but not ordered yet. */
  readonly inFlight: Buffer[] = []

  /** Messages delivered in each view since the join. */
  readonly views: string[][] = []

  readonly sent: string[] = []
  readonly #queue: SendQueue
  readonly #reassembly = new Reassembly(1000)

  constructor(pid: number, daemonAccepts: () => boolean) {
    this.self = { nodeid: 1, pid }
    this.#queue = new SendQueue(
      (buffers) => daemonAccepts() && this.inFlight.push(Buffer.concat(buffers)) > 0,
      limits,
    )
  }

  get idle(): boolean {
    return this.#queue.empty && this.inFlight.length === 0
  }

  send(length: number): void {
    const text = `${this.self.pid}/${this.sent.length}`.padEnd(length, '.')
    if (this.#queue.send(Buffer.from(text))) this.sent.push(text)
  }

  flush(): void {
    this.#queue.flush()
  }

  view(): void {
    this.#reassembly.reset()
    this.views.push([])
    this.#queue.handleView()
  }

  deliver(from: Member, bytes: Buffer): void {
    const frame = decodeFrame(bytes)
    if (frame?.type === 'whole') this.#record(frame.bytes)
    if (frame?.type === 'pack') for (const message of frame.messages) this.#record(message)
    if (frame?.type !== 'fragment') return

    const message = this.#reassembly.add(from, frame)
    if (message !== undefined) this.#record(message)
    if (from.pid === this.self.pid) this.#queue.handleOwnFragment(frame, message !== undefined)
  }

  #record(message: Uint8Array): void {
    this.views.at(-1)?.push(Buffer.from(message).toString())
  }
}

class Group {
  readonly #random: (limit: number) => number
  #members: Process[] = []
  #pids = 0

  /** Number of views in which the messages of all members were compared. */
  viewsCompared = 0

  constructor(seed: number) {
    this.#random = randomNumbers(seed)
    for (let i = 0; i < 3; i++) this.#join()
  }

  run(steps: number): void {
    for (let i = 0; i < steps; i++) this.#step()

    for (let turns = 0; this.#members.some((member) => !member.idle); turns++) {
      ok(turns < 10_000, 'a queue never becomes empty')
      for (const member of this.#members) member.flush()
      this.#deliverNext()
    }

    for (const member of this.#members) this.#checkSender(member)
    this.#compareViews()
  }

  #step(): void {
    const choice = this.#random(100)
    if (choice < 1 && this.#members.length < 5) this.#join()
    else if (choice < 2 && this.#members.length > 2) this.#leave(this.#pick(this.#members))
    else if (choice < 6) this.#installView()
    else if (choice < 30) this.#pick(this.#members).send(1 + this.#random(60))
    else if (choice < 50) this.#pick(this.#members).flush()
    else this.#deliverNext()
  }

  /** Picks the next CPG message in the total order, and delivers it to all members. */
  #deliverNext(): void {
    const senders = this.#members.filter((member) => member.inFlight.length > 0)
    if (senders.length === 0) return

    const sender = this.#pick(senders)
    const bytes = sender.inFlight.shift() as Buffer
    for (const member of this.#members) member.deliver(sender.self, bytes)
  }

  #installView(): void {
    this.#compareViews()
    for (const member of this.#members) member.view()
  }

  #join(): void {
    this.#members.push(new Process(++this.#pids, () => this.#random(3) > 0))
    this.#installView()
  }

  /** Removes a member and its messages in flight, which may leave other members with a partial message. */
  #leave(member: Process): void {
    this.#compareViews()
    this.#members = this.#members.filter((other) => other !== member)
    for (const other of this.#members) other.view()
  }

  #compareViews(): void {
    const delivered = this.#members.map((member) => member.views.at(-1))
    for (const messages of delivered) {
      if (messages !== undefined && delivered[0] !== undefined) equal(messages, delivered[0])
    }
    this.viewsCompared++
  }

  /** Checks that a member has delivered each of its own messages, once and in order. */
  #checkSender(member: Process): void {
    const own = member.views.flat().filter((text) => text.startsWith(`${member.self.pid}/`))
    equal(own, member.sent)
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random(choices.length)] as T
  }
}

test('all members of a view deliver the same messages, once and in order', () => {
  let viewsCompared = 0

  for (let seed = 1; seed <= 300; seed++) {
    const group = new Group(seed)
    group.run(600)
    viewsCompared += group.viewsCompared
  }

  ok(viewsCompared > 5000)
})

test.run()
