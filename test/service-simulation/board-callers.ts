// The workload for watches and live values. While an editor changes the board, readers follow it through
// three layers of the client: raw batches, `watch` and `live`.
//
// Every result must equal a fresh evaluation of the watch, even though the readers are slow and their tokens
// move them from one organisation to another.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Change, connect } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { readBatches, ServiceCalls, typedJson } from '@quorate/client/internal'
import type { SimulatedCaller, SimulatedRun } from '@quorate/testkit/service'
import { type BoardState, evaluate, pickEdits, type Random, toComparable, type WatchName } from './board.ts'
import { BoardReader, formatValue } from './board-reader.ts'
import { checkDashboard } from './dashboard.ts'
import type { CallerContext, Callers, Simulated, SimulatedReplica, Workload } from './service.ts'
import { checkWakeUps } from './wake-ups.ts'

/** Follows one watch for a while, checking each result. */
type ReadWatch = (reader: BoardReader, context: CallerContext) => Promise<void>

/** A reader with this index always watches the whole table, which fills a stream's buffers fastest. */
const tableReaderIndex = 2

const catchUpTimeoutMs = 60_000
const wakeUpCommandCount = 30
const longerThanAnyRunMs = 3_600_000

export class BoardWorkload implements Workload {
  /** The board's states by log index, with gaps for the entries that had no effect. */
  readonly #states: BoardState[] = []

  readonly #openReaders = new Set<BoardReader>()

  /** True once the final check has started. From then on, readers stay open and no longer pause. */
  #isChecking = false

  readonly callers: Callers = {
    editor: { burst: 20, act: (context) => Promise.all([editBoard(context), editBoard(context)]) },
    'position-reader': this.#createCaller(5, (reader, context) => this.#readPositions(reader, context)),
    'watch-reader': this.#createCaller(2, (reader, context) => this.#readWatch(reader, context)),
    'live-reader': this.#createCaller(2, (reader, context) => this.#readOwnWrites(reader, context)),
    dashboard: { act: checkDashboard },
  }

  onNodeStart(replica: SimulatedReplica): void {
    const { history } = replica.part('board')
    this.#recordStates(history.entries())
    history.follow(({ entries }) => this.#recordStates(entries))
  }

  async check({ cluster }: SimulatedRun): Promise<void> {
    this.#isChecking = true

    for (const reader of this.#openReaders) {
      const isDone = (): boolean => !this.#openReaders.has(reader) || reader.matches(this.#latestState)
      await cluster.until(`the watch ${formatValue(reader.watch)} catches up`, isDone, catchUpTimeoutMs)
    }

    await checkWakeUps(cluster, wakeUpCommandCount)
  }

  get #latestState(): BoardState {
    return this.#states.at(-1) as BoardState
  }

  #recordStates(entries: Iterable<{ index: number; state: BoardState }>): void {
    for (const { index, state } of entries) this.#states[index] ??= state
  }

  /** Creates a caller that runs several readers concurrently. */
  #createCaller(readerCount: number, read: ReadWatch): SimulatedCaller<Simulated> {
    return {
      act: (context) => {
        const loops = Array.from({ length: readerCount }, (_, index) => {
          const name = index === tableReaderIndex ? 'table' : undefined
          return this.#keepReading(read, context, name)
        })
        return Promise.all(loops)
      },
    }
  }

  /** Starts a new reader whenever the previous one quits. */
  async #keepReading(read: ReadWatch, context: CallerContext, name?: WatchName): Promise<void> {
    while (!this.#isChecking) {
      const reader = new BoardReader(this.#states, context.random, name)
      this.#openReaders.add(reader)
      await read(reader, context).finally(() => this.#openReaders.delete(reader))
    }
  }

  /** Reads raw batches, whose positions say exactly which state each result must match. */
  async #readPositions(reader: BoardReader, { options, random, signal, run }: CallerContext): Promise<void> {
    const nodes = new Nodes(options.urls, { ...options, token: reader.issueToken })
    using _cleanup = { [Symbol.dispose]: () => nodes.close() }

    const calls = new ServiceCalls(nodes, 'board')
    const { name, input } = reader.watch
    const createRequest = (position?: string) => calls.request('watches', name, input, { position })
    const retry = { signal, untilMs: Number.POSITIVE_INFINITY }
    let streamOrg = ''

    for await (const batch of readBatches({ nodes, codec: typedJson }, createRequest, retry)) {
      if (batch === null) {
        // A stream has just opened. As this client has no other stream, it must have used the newest token.
        streamOrg = `${reader.orgs.at(-1)}`
        if (!this.#isChecking && random.oneIn(3)) await sleep(random.below(10_000))
        continue
      }

      const { items, isWhole, position = '' } = batch
      if (isWhole && reader.hasValue) run.count('watch started over')

      const lastItem = items.at(-1)
      if (lastItem?.name === 'value') {
        reader.value = lastItem.data
      } else if (lastItem || isWhole) {
        const changes = items.map(({ data }) => data as Change)
        reader.applyChanges(changes, { isWhole })
      }

      reader.advanceTo(parseLogIndex(position), streamOrg)
      run.count('watch compared')

      const nextStep = await this.#simulateSlowConsumer(random)
      if (nextStep === 'quit') return
    }
  }

  /** Reads through the public `watch` API, whose results must match some state and never go back in time. */
  async #readWatch(reader: BoardReader, { options, random, signal }: CallerContext): Promise<void> {
    await using user = connect<Simulated>(options.urls, { ...options, token: reader.issueToken })
    const { name, input } = reader.watch
    const yieldsRows = evaluate(reader.watch, this.#latestState, '') instanceof Map

    for await (const value of user.part('board').watch[name](input, { signal })) {
      if (yieldsRows) {
        reader.applyChanges(value as Change[])
      } else {
        reader.value = value
      }
      reader.advanceToMatch(reader.orgs)

      const nextStep = await this.#simulateSlowConsumer(random)
      if (nextStep === 'quit') return
    }
  }

  /** Edits the board while subscribed to a live value, which must include each edit once `sync` resolves. */
  async #readOwnWrites(reader: BoardReader, context: CallerContext): Promise<void> {
    const { options, random, signal, run } = context
    await using user = connect<Simulated>(options.urls, { ...options, token: reader.issueToken })

    const live = user.part('board').live[reader.watch.name](reader.watch.input)
    const unsubscribe = live.subscribe(() => {
      const { value, isLive, error } = live.getSnapshot()
      assert.ok(error === undefined || run.isHarsh, error)
      if (!isLive) return

      reader.value = toComparable(value)
      reader.advanceToMatch(reader.orgs)
    })
    using _cleanup = { [Symbol.dispose]: unsubscribe }

    while (!this.#isChecking) {
      const revision = await editBoard(context)
      const currentTokenIndex = reader.orgs.length - 1
      await user.sync()

      if (live.getSnapshot().error === undefined) {
        reader.advanceToMatch(reader.orgs.slice(currentTokenIndex), revision)
      }
      run.count('live value synced')

      if (random.oneIn(15)) return
      await sleep(random.below(1_500))
    }

    // Stay subscribed, so that the final check can see the value catch up.
    await sleep(longerThanAnyRunMs, null, { signal }).catch(() => {})
  }

  /** Occasionally pauses for several seconds, and occasionally tells the reader to quit. */
  async #simulateSlowConsumer(random: Random): Promise<'continue' | 'quit'> {
    if (!this.#isChecking && random.oneIn(10)) await sleep(random.below(15_000))
    return !this.#isChecking && random.oneIn(15) ? 'quit' : 'continue'
  }
}

/** Submits random edits, and returns the board's new revision. */
function editBoard({ client, random }: CallerContext): Promise<number> {
  return client.part('board').submit.edit(pickEdits(random))
}

/** Extracts the log index, which is the third field of a watch position. */
function parseLogIndex(position: string): number {
  return Number(position.split('.')[2])
}
