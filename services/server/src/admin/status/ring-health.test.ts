// Tests ring health against simulated daemon statistics. test/deploy/hosts/links.all.test.ts uses real ones.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { CorosyncError } from '@quorate/cmap-config'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { toLinkKey } from './links.ts'
import { type CorosyncStats, type RingCheck, RingHealth } from './ring-health.ts'

const nodes = [1, 2, 3].map((nodeid) => ({ nodeid, addresses: { 0: 'a', 1: 'b' } }))

/** One of three hosts with two links. */
class Host {
  readonly health = new RingHealth({ get: (key: string) => this.#get(key) } as CorosyncStats)

  /** Keys of the links that are down. */
  down: readonly string[] = []

  isRunning = true

  /** Corosync responds only after this promise has resolved. */
  synchronized: Promise<void> = Promise.resolve()

  readonly #self: number
  #rings = 1
  #nowMs = 0

  constructor(self: number) {
    this.#self = self
  }

  cutOff(...peers: number[]): this {
    this.down = peers.flatMap((peer) => [toLinkKey(peer, 0), toLinkKey(peer, 1)])
    return this
  }

  async wait(seconds: number, changes: Partial<RingCheck> = {}): Promise<void> {
    const defaults = {
      self: this.#self,
      nodes,
      members: [1, 2, 3],
      isStalled: false,
      failureDetectionMs: 2_500,
    }
    for (let second = 0; second < seconds; second++) {
      this.#nowMs += 1_000
      void this.health.check({ ...defaults, nowMs: this.#nowMs, ...changes })
      await nextTurn()
    }
  }

  /** Forms `count` rings, and returns the host's diagnosis. */
  async formRings(count: number, pauseSeconds = 5): Promise<string> {
    for (let ring = 0; ring < count; ring++) {
      await this.wait(pauseSeconds - 1)
      this.#rings += 1
      await this.wait(1)
    }

    const { instability } = this.health
    return instability === null ? 'stable' : `${instability.message}. ${instability.hint}`
  }

  async #get(key: string): Promise<{ value: number }> {
    await this.synchronized
    if (!this.isRunning) throw new CorosyncError('CS_ERR_LIBRARY', 'cmap_get')
    return { value: key.startsWith('stats.srp.') ? this.#rings : Number(!this.down.includes(key)) }
  }
}

// A ring counts as unstable after four new rings in quick succession.
test('two disconnected hosts name each other and agree on which to stop, and the third points to both', async () => {
  match(await new Host(1).cutOff(3).formRings(4), /no link to node 3\..*stop Corosync on node 3 /)
  match(await new Host(3).cutOff(1).formRings(4), /no link to node 1\..*stop Corosync on node 3 /)
  match(await new Host(2).formRings(4), /Two other hosts.*status" on nodes 1, 3/)
  match(await new Host(1).cutOff(2, 3).formRings(4), /stop Corosync on node 1 /)
})

test('the advice has a fallback if stopping hangs, because Pacemaker needs a stable ring to stop', async () => {
  match(await new Host(1).cutOff(3).formRings(4), /stop corosync".*more than a minute.*disconnect that host/)
})

test('the ring is stable again when no ring forms for a while, or when a host comes or goes', async () => {
  for (const stabilize of [(host: Host) => host.wait(9), (host: Host) => host.cutOff(3).wait(1)]) {
    const host = new Host(2)

    match(await host.formRings(10), /keeps forming/)

    await stabilize(host)
    is(host.health.instability, null)
  }
})

test('a daemon that completes no ring does not respond, which is reported until the rings stop', async () => {
  const host = new Host(2)
  await host.wait(1)

  let respond = (): void => {}
  host.synchronized = new Promise((resolve) => {
    respond = resolve
  })
  is(await host.formRings(1), 'stable')
  match(await host.formRings(4), /keeps forming new rings, or hangs.*status" on nodes 1, 3.*KILL corosync/)

  respond()
  await host.wait(2)
  match(await host.formRings(0), /keeps forming new rings, which/)

  await host.wait(9)
  is(host.health.instability, null)
})

test('neither occasional new rings nor a quick rolling restart count as instability', async () => {
  const host = new Host(1)
  is(await host.formRings(10, 20), 'stable')

  for (const peer of [2, 3, 2, 3]) {
    is(await host.cutOff(peer).formRings(1, 2), 'stable')
    is(await host.cutOff().formRings(1, 2), 'stable')
  }
})

test('a link is a problem if it stays down, unless its host may be dead', async () => {
  const listAfter = async (seconds: number, changes: Partial<RingCheck> = {}): Promise<string> => {
    const host = new Host(1)
    host.down = [toLinkKey(3, 1)]
    await host.wait(seconds, changes)
    return `${host.health.linkProblems.map(({ message }) => message)}`
  }

  // A link may be down for five checks, which run once a second.
  is(await listAfter(5), '')
  match(await listAfter(6), /link 1 to node 3$/)
  is(await listAfter(60, { isStalled: true }), '')
  is(await listAfter(60, { members: [1, 2] }), '')
})

test('nothing is reported while Corosync is down', async () => {
  const host = new Host(1).cutOff(3)
  await host.formRings(4)

  host.isRunning = false
  await host.wait(1)

  const { links, linkProblems, instability } = host.health
  equal([links, linkProblems, instability], [[], [], null])
})

test.run()
