// Watches and live values. Each result must equal a fresh evaluation, while callers change and readers are
// slow.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect, isDeepStrictEqual } from 'node:util'
import { type Change, connect } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { readBatches, ServiceCalls, typedJson } from '@quorate/client/internal'
import type { Replica } from '@quorate/core'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import type { Acting } from '@quorate/testkit/service'
import {
  type BoardState,
  createToken,
  evaluate,
  pickEdits,
  pickOrg,
  pickWatch,
  type Random,
  toComparable,
  type Watched,
  type WatchName,
  watchNames,
} from './board.ts'
import { checkDashboard } from './dashboard.ts'
import type { Simulated, Workload } from './service.ts'

const show = (value: unknown): string => inspect(value, { maxStringLength: 3, breakLength: 200 })

const describe = ({ name, input }: Watched, value: unknown): string =>
  `The watch ${name}(${show(input)}) has ${show(value)}`

/**
 * One user's copy of one watch. The user's first token expires soon, and the second may name another
 * organisation.
 */
class Reader {
  readonly watched: Watched
  /** The organisation of each token so far. */
  readonly orgs: string[] = []
  value: unknown = Symbol('nothing')
  /** The earliest entry whose state explains `value`. */
  #index = 0
  readonly #states: readonly BoardState[]
  readonly #random: Random

  constructor(states: readonly BoardState[], random: Random, name?: WatchName) {
    this.watched = pickWatch(random, name)
    this.#states = states
    this.#random = random
  }

  readonly token = (): string => {
    const org = pickOrg(this.#random)
    return createToken(org, this.orgs.push(org) === 1 ? Date.now() + this.#random.below(8_000) : undefined)
  }

  applyChanges(changes: readonly Change[], isWhole = false): void {
    const rows = new Map(this.value instanceof Map && !isWhole ? this.value : [])
    for (const { key, after } of changes) {
      if (after === undefined) rows.delete(key)
      else rows.set(key, after)
    }
    this.value = rows
  }

  matches(state: BoardState, org = this.orgs.at(-1)): boolean {
    return isDeepStrictEqual(this.value, evaluate(this.watched, state, `${org}`))
  }

  checkAt(index: number, org: string): void {
    const state = this.#states.findLast((each, at) => at <= index && each !== undefined) as BoardState
    assert.ok(index >= this.#index, `The position has gone back from ${this.#index} to ${index}`)
    this.#index = index
    if (!this.matches(state, org)) {
      assert.fail(
        `${describe(this.watched, this.value)} at ${index}, instead of ${show(evaluate(this.watched, state, org))}`,
      )
    }
  }

  /**
   * For a caller that sees no positions. The value must not be older than the last one, nor than
   * `revisionMin`.
   */
  checkSince(revisionMin: number, orgs: readonly string[]): void {
    const from = this.#index
    this.#index = this.#states.findIndex(
      (state, at) =>
        at >= from && state?.revision >= revisionMin && orgs.some((org) => this.matches(state, org)),
    )
    if (this.#index < 0) {
      assert.fail(
        `${describe(this.watched, this.value)}, which fits no state of ${orgs} since entry ${from} and revision ${revisionMin}`,
      )
    }
  }
}

export function createBoardWorkload(): Workload {
  /** The state after each entry that has done something, by its index. */
  const states: BoardState[] = []
  const readers = new Set<Reader>()
  let isChecking = false

  /** Returns a caller with several concurrent readers. Those that remain after the faults must catch up. */
  const reading = (count: number, read: (reader: Reader, acting: Acting<Simulated>) => Promise<void>) => ({
    act: (acting: Acting<Simulated>) =>
      Promise.all(
        Array.from({ length: count }, async (_, place) => {
          while (!isChecking) {
            // The whole table fills a stream soonest.
            const reader = new Reader(states, acting.random, place === 2 ? 'table' : undefined)
            readers.add(reader)
            await read(reader, acting).finally(() => readers.delete(reader))
          }
        }),
      ),
  })

  /** Sometimes waits for seconds. Returns whether the reader continues. */
  async function dawdle({ random }: Acting<Simulated>): Promise<boolean> {
    if (!isChecking && random.oneIn(10)) await sleep(random.below(15_000))
    return isChecking || !random.oneIn(15)
  }

  async function readPositions(reader: Reader, acting: Acting<Simulated>): Promise<void> {
    const { options, signal, run } = acting
    const nodes = new Nodes(options.urls, { ...options, token: reader.token })
    using _ = { [Symbol.dispose]: () => nodes.close() }
    const calls = new ServiceCalls(nodes, 'board')
    const { name, input } = reader.watched
    const request = (position?: string) => calls.request('watches', name, input, { position })
    const retry = { signal, untilMs: Number.POSITIVE_INFINITY }
    let org = ''
    for await (const batch of readBatches({ nodes, codec: typedJson }, request, retry)) {
      // This client has only one stream, so that stream has opened with the newest token.
      if (batch === null) {
        org = `${reader.orgs.at(-1)}`
        if (!isChecking && acting.random.oneIn(3)) await sleep(acting.random.below(10_000))
      } else {
        const { items, isWhole, position = '' } = batch
        const last = items.at(-1)
        if (isWhole && typeof reader.value !== 'symbol') run.count('watch started over')
        if (last?.name === 'value') reader.value = last.data
        else if (last || isWhole) {
          reader.applyChanges(
            items.map(({ data }) => data as Change),
            isWhole,
          )
        }
        reader.checkAt(Number(position.split('.')[2]), org)
        run.count('watch compared')
        if (!(await dawdle(acting))) return
      }
    }
  }

  async function readWatch(reader: Reader, acting: Acting<Simulated>): Promise<void> {
    const { options, signal } = acting
    await using user = connect<Simulated>(options.urls, { ...options, token: reader.token })
    const { name, input } = reader.watched
    const hasRows = evaluate(reader.watched, states.at(-1) as BoardState, '') instanceof Map
    for await (const value of user.part('board').watch[name](input, { signal })) {
      if (hasRows) reader.applyChanges(value as Change[])
      else reader.value = value
      reader.checkSince(0, reader.orgs)
      if (!(await dawdle(acting))) return
    }
  }

  async function readOwnWrites(reader: Reader, acting: Acting<Simulated>): Promise<void> {
    const { client, options, random, signal, run } = acting
    await using user = connect<Simulated>(options.urls, { ...options, token: reader.token })
    const live = user.part('board').live[reader.watched.name](reader.watched.input)
    using _ = {
      [Symbol.dispose]: live.subscribe(() => {
        const { value, isLive, error } = live.getSnapshot()
        assert.ok(error === undefined || run.isHarsh, error)
        if (!isLive) return
        reader.value = toComparable(value)
        reader.checkSince(0, reader.orgs)
      }),
    }
    while (!isChecking) {
      const revision = await client.part('board').submit.edit(pickEdits(random))
      const tokens = reader.orgs.length
      await user.sync()
      if (live.getSnapshot().error === undefined) reader.checkSince(revision, reader.orgs.slice(tokens - 1))
      run.count('live value synced')
      if (random.oneIn(15)) return
      await sleep(random.below(1_500))
    }
    await sleep(3_600_000, null, { signal }).catch(() => {})
  }

  return {
    callers: {
      editor: {
        burst: 20,
        act: ({ client, random }) =>
          Promise.all([1, 2].map(() => client.part('board').submit.edit(pickEdits(random)))),
      },
      'position-reader': reading(5, readPositions),
      'watch-reader': reading(2, readWatch),
      'live-reader': reading(2, readOwnWrites),
      dashboard: { act: checkDashboard },
    },

    follow(replica) {
      const { history } = replica.part('board')
      const record = (entries: Iterable<{ index: number; state: BoardState }>): void => {
        for (const { index, state } of entries) states[index] ??= state
      }
      record(history.entries())
      history.follow(({ entries }) => record(entries))
    },

    async check({ cluster }) {
      isChecking = true
      for (const reader of readers) {
        await cluster.until(
          `the watch ${show(reader.watched)} catches up`,
          () => !readers.has(reader) || reader.matches(states.at(-1) as BoardState),
          60_000,
        )
      }
      await checkWakeUps(cluster, 30)
    },
  }
}

/**
 * A node sends a change within this time, in milliseconds. A heartbeat, which could hide a lost wake-up,
 * takes longer.
 */
const wakeMs = 250

/** Opens each watch on a healthy cluster, and checks that each command reaches all of them immediately. */
export async function checkWakeUps(cluster: ServiceCluster, commands: number): Promise<void> {
  const { random } = cluster
  const nodeid = random.pick(cluster.nodes)
  const org = pickOrg(random)
  await using user = connect<Simulated>(cluster.urls('direct', nodeid), { token: createToken(org) })
  const all = watchNames.map((name) => {
    const watched = pickWatch(random, name)
    const live = user.part('board').live[name](watched.input)
    return { watched, live, stop: live.subscribe(() => {}) }
  })
  const isStale = ({ watched, live }: (typeof all)[number]): boolean => {
    const { board } = cluster.service(nodeid).replica.state as { board: BoardState }
    return !isDeepStrictEqual(toComparable(live.getSnapshot().value), evaluate(watched, board, org))
  }
  for (let done = 0; done < commands; done++) {
    // A stream that has resumed must know what it has read, too.
    if (done % 10 === 0) await user.sync()
    const edits = pickEdits(random)
    await cluster.callNode(nodeid, ({ replica }) =>
      (replica as Replica<Simulated['machine']>).part('board').submit.edit(edits),
    )
    await cluster
      .until('', () => !all.some(isStale), wakeMs)
      .catch(() => {
        const stale = all
          .filter(isStale)
          .map(({ watched, live }) => describe(watched, live.getSnapshot().value))
        assert.fail(`${stale.join('. ')}, although its node has applied ${show(edits)}`)
      })
  }
  for (const { stop } of all) stop()
}
