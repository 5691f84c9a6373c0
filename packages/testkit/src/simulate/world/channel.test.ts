// Tests how a process reads the events of its daemon: views, quorum, and the daemon's death.

import type { Member } from '@quorate/core'
import { Daemon, type ModelDriver } from '@quorate/core/internal/simulation'
import type { RingChange, RingQuorum, TransportEvent } from '@quorate/core/ports'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Channel } from './channel.ts'
import { Environment } from './environment.ts'
import { denseFaults, drawTraits } from './fault-plan.ts'

const [one, two, three]: [Member, Member, Member] = [member(1), member(2), member(3)]

function member(nodeid: number): Member {
  return { nodeid, pid: nodeid * 10 }
}

type Ring = RingChange & RingQuorum

/** Creates a ring with the sequence number `seq`. It is quorate if it has more than one node. */
function createRing(seq: number, ...nodeids: number[]): Ring {
  return { ring: { nodeid: 1, seq: BigInt(seq) }, nodeids, quorate: nodeids.length > 1 }
}

/** The channel of a process on node 1, and the events that it delivers. */
class Scene {
  readonly events: string[] = []
  readonly channel: Channel

  constructor(seed = 1) {
    const environment = new Environment(drawTraits(denseFaults, 1), 0)
    environment.random.restart(seed)
    const daemon = new Daemon(1, { isQuorate: () => false } as unknown as ModelDriver)
    this.channel = new Channel(one, environment, daemon, (event) => this.events.push(formatEvent(event)))
  }

  /** Reports that a process has joined or left. `members` are those after the change. */
  processChanged(changed: Member, members: Member[]): void {
    this.#change(changed, members, false)
  }

  /** Like `processChanged`, as part of a ring change. */
  nodeChanged(changed: Member, members: Member[]): void {
    this.#change(changed, members, true)
  }

  #change(changed: Member, members: Member[], ringChanging: boolean): void {
    const hasJoined = members.includes(changed)
    const reason = ringChanging ? 'node-lost' : 'left'

    this.channel.groupChanged({
      members,
      joined: hasJoined ? [changed] : [],
      left: hasJoined ? [] : [{ ...changed, reason }],
      ringChanging,
    })
  }

  /** Joins a group whose other member is on node 2. */
  join(ring: Ring): void {
    this.processChanged(one, [one, two])
    this.channel.ringChanged(ring)
    this.takeAll()
  }

  takeAll(): string[] {
    while (this.channel.readNext());
    return this.events.splice(0)
  }
}

function formatEvent(event: TransportEvent): string {
  if (event.type === 'quorum') return `quorum: ring ${event.ring.seq}, quorate ${event.quorate}`
  if (event.type !== 'view') return event.type
  const members = event.members.map(({ nodeid }) => nodeid).join(' ')
  return `${event.cause}: nodes ${members}, ring ${event.ring.seq}, quorate ${event.quorate}`
}

test('the first view waits for the ring, and comes without an `up` event', () => {
  const scene = new Scene()

  scene.processChanged(one, [one, two])
  assert.equal(scene.takeAll(), [])

  scene.channel.ringChanged(createRing(4, 1, 2))
  assert.equal(scene.takeAll(), ['membership: nodes 1 2, ring 4, quorate null'])
  assert.ok(scene.channel.isUp)
})

test("a quorum report on a later ring is part of that ring's view", () => {
  const scene = new Scene()
  scene.join(createRing(4, 1, 2))
  scene.events.length = 0

  const next = createRing(8, 1, 2)
  scene.channel.quorumReported(next)
  assert.equal(scene.takeAll(), [])

  scene.channel.ringChanged(next)
  assert.equal(scene.takeAll(), ['ring: nodes 1 2, ring 8, quorate true'])
})

test('a quorum report on the current ring is delivered once', () => {
  const scene = new Scene()
  const ring = createRing(4, 1, 2)
  scene.join(ring)
  scene.takeAll()

  scene.channel.quorumReported(ring)
  scene.channel.quorumReported(ring)

  assert.equal(scene.takeAll(), ['quorum: ring 4, quorate true'])
})

test('quorum is unknown while the ring changes, but not when a single process leaves', () => {
  const scene = new Scene()
  const ring = createRing(4, 1, 2)
  scene.join(ring)
  scene.channel.quorumReported(ring)
  scene.takeAll()

  scene.processChanged(two, [one])
  assert.equal(scene.takeAll(), ['membership: nodes 1, ring 4, quorate true'])

  scene.nodeChanged(three, [one, three])
  assert.equal(scene.takeAll(), ['membership: nodes 1 3, ring 4, quorate null'])
})

test('a member whose node is not in the new ring is left out until it joins again', () => {
  const scene = new Scene()
  scene.join(createRing(4, 1, 2))
  scene.takeAll()

  scene.nodeChanged(three, [one, two, three])
  scene.channel.ringChanged(createRing(8, 1, 2))
  scene.processChanged(two, [one, three])
  scene.processChanged(three, [one, three])

  const expected = [
    'membership: nodes 1 2 3, ring 4, quorate null',
    'ring: nodes 1 2, ring 8, quorate null',
    'membership: nodes 1, ring 8, quorate null',
  ]
  assert.equal(scene.takeAll(), [...expected, 'membership: nodes 1 3, ring 8, quorate null'])
})

test('when the daemon dies, the process reads none, some or all of the waiting events, and then `down`', () => {
  const readBeforeDown = new Set<number>()

  for (let seed = 0; seed < 60; seed++) {
    const scene = new Scene(seed)
    scene.join(createRing(4, 1, 2))
    scene.takeAll()

    for (let count = 0; count < 3; count++) scene.processChanged(three, [one, two, three])
    scene.channel.daemonDied()
    assert.ok(scene.channel.isOrphaned)

    const events = scene.takeAll()
    assert.is(events.at(-1), 'down')

    readBeforeDown.add(events.length - 1)
    assert.not(scene.channel.isUp)
  }

  assert.equal([...readBeforeDown].sort(), [0, 1, 2, 3])
})

test('events of the next daemon come only after `down`', () => {
  for (let seed = 0; seed < 20; seed++) {
    const scene = new Scene(seed)
    scene.join(createRing(4, 1, 2))
    scene.takeAll()

    scene.channel.daemonDied()
    const next = createRing(8, 1)
    scene.channel.quorumReported(next)
    scene.processChanged(one, [one])
    scene.channel.ringChanged(next)

    const events = scene.takeAll()
    assert.equal(events.slice(0, 2), ['down', 'up'])
    // The new daemon's quorum report arrives, either with the view or after it.
    assert.match(
      events.slice(2).join('; '),
      /^membership: nodes 1, ring 8, quorate (false|null; quorum: ring 8, quorate false)$/,
    )
  }
})

test('if the daemon dies twice before the process reads, the process notices both deaths', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const scene = new Scene(seed)
    scene.join(createRing(4, 1, 2))

    scene.channel.daemonDied()
    scene.channel.daemonDied()
    scene.takeAll()

    assert.not(scene.channel.isOrphaned, `seed ${seed}`)
  }
})

test.run()
