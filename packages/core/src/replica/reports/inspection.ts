// Implements `replica.admin.inspect`, which shows the tail of a replica's log for debugging, including the
// entries that are not committed yet.

import { commandsOf } from '../../machine/run/commands.ts'
import type { Entry, EntryBody, Index } from '../../model/entry.ts'
import type { ReplicaRuntime } from '../runtime.ts'

/** An entry in this replica's log, whether the transport delivered it or the replica fetched it. */
export interface InspectedEntry {
  readonly index: Index

  /** Running hash of the log. Replicas with the same chain at an index have the same entries up to there. */
  readonly chain: number

  /** False until a majority has acknowledged the entry. Until then, another entry can replace it. */
  readonly isCommitted: boolean

  /** A `view` entry opens an epoch, and `tick` and `clock` entries advance cluster time. */
  readonly type: EntryBody['type']

  /** For a `view` entry, the nodes that take part in the epoch; otherwise empty. */
  readonly nodeids: readonly number[]

  /** Commands whose names start with `$` are internal to Quorate, and their inputs may contain secrets. */
  readonly commands: readonly { readonly name: string; readonly input: unknown }[]
}

/** The result of `replica.admin.inspect`. */
export interface Inspection {
  /** The most recent entries that are still in memory, oldest first. */
  readonly entries: readonly InspectedEntry[]

  /** A 53-bit hash of the state at `status.applied`. Equal states have equal digests (R13.1). */
  readonly digest: number
}

export function inspectReplica({ loop }: ReplicaRuntime, entriesMax: number): Inspection {
  const { log, commit } = loop.engine.state

  // Unlike an array's, the log's `slice` excludes its start and includes its end.
  const afterIndex = Math.max(log.start, log.last - entriesMax)
  const tail = log.slice(afterIndex, log.last)
  const entries = tail.map((entry, offset) => inspectEntry(entry, afterIndex + 1 + offset, commit))

  return { entries, digest: loop.replicated.digest() }
}

function inspectEntry({ body, chain }: Entry, index: Index, commitIndex: Index): InspectedEntry {
  return {
    index,
    chain,
    isCommitted: index <= commitIndex,
    type: body.type,
    nodeids: body.type === 'view' ? body.participants.map(({ nodeid }) => nodeid) : [],
    commands: body.type === 'commands' ? [...commandsOf(body)] : [],
  }
}
