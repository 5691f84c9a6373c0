// The test machine `ledger` stores words in an array, a Map and a Table. `TestFolder` runs its replicas with
// real data directories.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  type DraftState,
  defineMachine,
  MemoryNetwork,
  openReplica,
  type QuorumPolicy,
  type Replica,
  type ReplicaLimits,
  Table,
  type Warning,
} from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { openStorage, readStorage } from '@quorate/storage'

interface Ledger {
  sum: number
  readonly words: string[]
  readonly marks: Map<string, number>
  readonly rows: Table<{ readonly word: string }>
  last: Uint8Array
}

/** Adds a word to each collection. `words` shows the order in which commands were applied. */
function addWord(state: DraftState<Ledger>, word: string): number {
  state.sum += 1
  state.words.push(word)
  state.marks.set(word, state.sum)
  state.rows.set(word, { word })
  state.last = Uint8Array.from(Buffer.from(word))
  return state.sum
}

export const ledger = defineMachine({
  name: 'ledger',
  version: 1,
  initial: (): Ledger => ({
    sum: 0,
    words: [],
    marks: new Map(),
    rows: new Table(),
    last: new Uint8Array(0),
  }),
  timers: { addWord },
  reducers: {
    note: addWord,
    /** Schedules a timer that adds a word after `afterMs`. */
    later(_state, { word, afterMs }: { readonly word: string; readonly afterMs: number }, ctx) {
      ctx.schedule('later', { afterMs }, 'addWord', word)
    },
  },
})

export type LedgerReplica = Replica<typeof ledger>

const defaultVoters: readonly number[] = [1, 2, 3]

export interface GroupOptions {
  readonly voters?: readonly number[]

  /** Nodes on which to open a replica. Default: all voters. */
  readonly nodeids?: readonly number[]

  readonly policy?: QuorumPolicy
  readonly limits?: Partial<ReplicaLimits>
}

/** Limits so low that a replica soon stores a snapshot and deletes the log before it. */
export const smallLog: Partial<ReplicaLimits> = {
  logBytesMax: 200,
  retainedEntriesMax: 1,
  retainedBytesMax: 1,
}

/**
 * A temporary folder for files and data directories. Each data directory is named after its node and its
 * group's `suffix`, so a group that runs again with the same suffix resumes from the data that it stored.
 */
export class TestFolder {
  readonly path: string = mkdtempSync(join(tmpdir(), 'quorate-tools-'))

  /** Warnings of all replicas. */
  readonly warnings: Warning[] = []

  /** Returns the path of a node's data directory. */
  storage(nodeid: number, suffix = ''): string {
    return join(this.path, `node-${nodeid}${suffix}`)
  }

  file(name: string): string {
    return join(this.path, name)
  }

  /** Opens one replica of a group. */
  async open(
    nodeid: number,
    network: MemoryNetwork,
    suffix: string,
    { voters = defaultVoters, policy = 'majority', limits = {} }: GroupOptions,
  ): Promise<LedgerReplica> {
    const storage = await openStorage({ path: this.storage(nodeid, suffix) })
    const transport = network.node(nodeid)

    const replica = await openReplica({
      machine: ledger,
      group: 'ledger',
      transport,
      voters,
      policy,
      limits,
      storage,
      // Long enough for a read on a slow host. The default is 1 s.
      timeouts: { noQuorumMs: 120_000 },
    })
    replica.on('warning', (warning) => this.warnings.push(warning))
    return replica
  }

  /** Opens a group, calls `use` with its replicas once they are ready, and closes them. */
  async runGroup<T>(
    suffix: string,
    options: GroupOptions,
    use: (replicas: LedgerReplica[]) => Promise<T>,
  ): Promise<T> {
    const { voters = defaultVoters, nodeids = voters } = options
    const network = new MemoryNetwork({ nodes: [...voters] })
    const replicas = await Promise.all(nodeids.map((nodeid) => this.open(nodeid, network, suffix, options)))

    try {
      await Promise.all(replicas.map((replica) => replica.ready()))
      return await use(replicas)
    } finally {
      await Promise.all(replicas.map((replica) => replica.close()))
    }
  }

  remove(): void {
    rmSync(this.path, { recursive: true })
  }
}

/** The contents of a stopped replica's data directory. Close it before a replica reopens the directory. */
export interface OpenStored {
  readonly stored: Stored
  close(): Promise<void>
}

export async function openStored(path: string): Promise<OpenStored> {
  const reader = await readStorage(path)
  const stored = await reader.load()
  if (stored === null) throw new Error(`${path} is empty`)

  return { stored, close: () => reader.close() }
}

/** Submits `count` words, such as `a0` and `a1` for the prefix `a`. The replicas take turns. */
export async function note(replicas: readonly LedgerReplica[], prefix: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const replica = replicas[i % replicas.length]
    await replica?.submit.note(`${prefix}${i}`)
  }
}

/** Returns the words that `note` submits. */
export const words = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`)
