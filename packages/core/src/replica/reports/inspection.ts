// `replica.admin.inspect`: the end of a replica's log, including the entries that are not committed yet.

import { commandsOf } from '../../machine/run/commands.ts'
import type { EntryBody, Index } from '../../model/entry.ts'
import type { ReplicaRuntime } from '../runtime.ts'

/** An entry that the transport has delivered to this replica, or that it has fetched. */
export interface InspectedEntry {
  readonly index: Index
  /** Running hash of the log. Replicas with the same chain at an index have the same entries up to there. */
  readonly chain: number
  /** False until a majority has acknowledged the entry. Until then, another entry can replace it. */
  readonly isCommitted: boolean
  /** `view` opens an epoch. `tick` and `clock` advance cluster time. */
  readonly type: EntryBody['type']
  /** Nodes of the participants of a `view`; otherwise empty. */
  readonly nodeids: readonly number[]
  /** Names that start with `$` belong to the framework. Their inputs may contain secrets. */
  readonly commands: readonly { readonly name: string; readonly input: unknown }[]
}

/** The result of `replica.admin.inspect`. */
export interface Inspection {
  /** The last entries in memory, oldest first. */
  readonly entries: readonly InspectedEntry[]
  /** 53 bits of the state after the entry `status.applied`. Equal states have equal digests (R13.1). */
  readonly digest: number
}

export function inspectReplica({ loop }: ReplicaRuntime, entriesMax: number): Inspection {
  const { log, commit } = loop.engine.state
  const after = Math.max(log.start, log.last - entriesMax)
  const entries = log.slice(after, log.last).map(({ body, chain }, place) => ({
    index: after + place + 1,
    chain,
    isCommitted: after + place < commit,
    type: body.type,
    nodeids: body.type === 'view' ? body.participants.map(({ nodeid }) => nodeid) : [],
    commands: body.type === 'commands' ? [...commandsOf(body)] : [],
  }))
  return { entries, digest: loop.replicated.digest() }
}
