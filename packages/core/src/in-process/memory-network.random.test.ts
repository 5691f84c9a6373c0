// Plays hundreds of short runs of random operations, and checks the guarantees of the transport port over the
// logs of all members. A failure names its seed. QUORATE_SEED=N plays only the run with seed N, and prints
// its transcript.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { isSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { logViolations } from '../contracts/transport-checks.ts'
import { describeEvent, memberKey } from '../contracts/transport-log.ts'
import type { Channel, TransportEvent } from '../ports/transport.ts'
import { choiceFrom } from '../seeded-random.test-support.ts'
import { type LoggedMember, loggedMember, manualNetwork } from './manual-network.test-support.ts'
import type { MemoryNetwork } from './memory-network.ts'

const allRuns = process.env['QUORATE_TEST_ALL'] === '1' ? 3000 : 600
const runs = isSample ? 150 : allRuns
const operationsPerRun = 60
const onlySeed = process.env['QUORATE_SEED']

class RandomRun {
  /** Whether rings may break before their nodes have agreed on the members. */
  readonly aborts: boolean

  readonly #nodes: readonly number[]
  readonly #choose: (count: number) => number
  readonly #network: MemoryNetwork
  readonly #down = new Set<number>()
  readonly #stopped = new Set<LoggedMember>()
  readonly members: LoggedMember[] = []

  /** Nodes whose daemon has died at least once. Messages of their members can be lost. */
  readonly broken = new Set<number>()

  #messageCount = 0

  constructor(seed: number) {
    this.#choose = choiceFrom(seed)
    this.#nodes = Array.from({ length: 2 + this.#choose(3) }, (_, index) => index + 1)
    this.aborts = this.#choose(4) === 0

    this.#network = manualNetwork(this.#nodes, {
      choose: this.#choose,
      quorum: this.#choose(2) === 0 ? 'before' : 'after',
      mergeLoss: this.#choose(3),
      queueMessagesMax: 1 + this.#choose(4),
    })
  }

  async play(): Promise<void> {
    for (const nodeid of this.#nodes) this.#join(nodeid)
    for (let count = 0; count < operationsPerRun; count++) {
      await this.#operate()
      await nextTurn()
    }

    for (const nodeid of this.#down) this.#network.restartNode(nodeid)
    for (const nodeid of this.#nodes) this.#network.release(nodeid)
    this.#network.heal()
    await this.#settle()
  }

  transcript(): string[] {
    return this.members.flatMap(({ self, events }) =>
      events.map((event) => `${memberKey(self)} ${describeEvent(event)}`),
    )
  }

  /** Describes the members that stayed in the group but did not deliver all of their own messages. */
  findLostOwnMessages(): string[] {
    const uninterrupted = this.members.filter(
      (member) => !this.#stopped.has(member) && !this.broken.has(member.self.nodeid),
    )

    return uninterrupted.flatMap(({ self, sent, events }) => {
      const own = events.filter(
        (event) => event.type === 'message' && memberKey(event.from) === memberKey(self),
      )
      return own.length === sent.length
        ? []
        : [`${memberKey(self)} sent ${sent.length} and delivered ${own.length}`]
    })
  }

  /** Describes the live members whose last view omits a live member or includes a stopped one. */
  findWrongFinalViews(): string[] {
    const living = this.members.filter((member) => !this.#stopped.has(member))
    const expected = living
      .map(({ self }) => memberKey(self))
      .sort()
      .join()

    return living.flatMap(({ self, events }) => {
      const view = events.findLast((event) => event.type === 'view')
      const actual = view?.members.map(memberKey).sort().join()
      return actual === expected ? [] : [`${memberKey(self)} ends in [${actual}], not in [${expected}]`]
    })
  }

  async #operate(): Promise<void> {
    const operation = this.#choose(40)
    if (operation < 18) this.#steps()
    else if (operation < 30) this.#say()
    else if (operation < 32) this.#network.withhold(this.#node(), [this.#node()])
    else if (operation < 33) this.#network.release(this.#node())
    else if (operation < 35) this.#network.partition(this.#components())
    else if (operation < 36) this.#network.heal()
    else if (operation < 37) this.#reform()
    else if (operation < 38) this.#crashOrRestart()
    else if (operation < 39) this.#join(this.#node())
    else await this.#stopMember()
  }

  #steps(): void {
    for (let count = this.#choose(12); count > 0; count--) this.#network.step()
  }

  #say(): void {
    const speakers = this.members.filter((member) => !this.#stopped.has(member))
    this.#messageCount += 1
    speakers[this.#choose(Math.max(1, speakers.length))]?.say(`message ${this.#messageCount}`)
  }

  #node(): number {
    return this.#nodes[this.#choose(this.#nodes.length)] ?? 1
  }

  #components(): number[][] {
    const components: number[][] = this.#nodes.map(() => [])
    for (const nodeid of this.#nodes) components[this.#choose(2)]?.push(nodeid)
    return components
  }

  #reform(): void {
    const living = this.#nodes.filter((nodeid) => !this.#down.has(nodeid) && this.#choose(3) > 0)
    if (living.length > 0) this.#network.reform(living, { aborted: this.aborts && this.#choose(2) === 0 })
  }

  #crashOrRestart(): void {
    const nodeid = this.#node()
    if (this.#down.delete(nodeid)) {
      this.#network.restartNode(nodeid)
    } else {
      this.#network.crashNode(nodeid)
      this.#down.add(nodeid)
      this.broken.add(nodeid)
    }
  }

  /** The join completes during later steps, or fails if the daemon dies. */
  #join(nodeid: number): void {
    if (this.#down.has(nodeid)) return

    const events: TransportEvent[] = []
    const joining = this.#network.node(nodeid).join('group', (event) => events.push(event))
    const joined = (channel: Channel) => this.members.push(loggedMember(channel, events))
    void joining.then(joined, ({ message }: Error) => assert.match(message, /daemon of node \d died/))
  }

  async #stopMember(): Promise<void> {
    const member = this.members[this.#choose(this.members.length)]
    if (member === undefined || this.#stopped.has(member)) return

    this.#stopped.add(member)
    if (this.#choose(2) === 0) await member.channel.close()
    else this.#network.killProcess(member.self)
  }

  /** Drains twice, because a member that joins during the first `drain` gets events only in the second. */
  async #settle(): Promise<void> {
    this.#network.drain()
    await nextTurn()
    this.#network.drain()
  }
}

async function playRun(seed: number): Promise<RandomRun> {
  const run = new RandomRun(seed)
  await run.play()
  return run
}

test('random runs keep the guarantees of the transport port', async () => {
  const seeds = onlySeed === undefined ? Array.from({ length: runs }, (_, seed) => seed) : [Number(onlySeed)]

  for (const seed of seeds) {
    const run = await playRun(seed)
    if (onlySeed !== undefined) console.log(run.transcript().join('\n'))

    const violations = [
      ...logViolations(run.members, { hasHiddenRings: run.aborts }),
      ...run.findLostOwnMessages(),
      ...run.findWrongFinalViews(),
    ]
    assert.equal(violations, [], `Seed ${seed}`)
  }
})

test('the same seed produces the same events, and a different seed does not', async () => {
  const first = await playRun(7)
  const again = await playRun(7)
  const other = await playRun(8)

  assert.equal(first.transcript(), again.transcript())
  assert.not.equal(first.transcript(), other.transcript())
})

test.run()
