// The machine of the nemesis, and the messages between the nemesis and the processes of its replicas.
//
// The machine is a map of registers. Each register remembers the commands that were applied to it, in order.
// So the state shows if a command was applied twice, or if a confirmed command is missing.

import { createHash } from 'node:crypto'
import {
  type DraftState,
  defineMachine,
  type Machine,
  type ReplicaLimits,
  type VoterPlan,
} from '@quorate/core'
import type { LeaveReason } from '@quorate/core/ports'

/**
 * Key of a register: `slice/name`. Clients use each slice only for a while, so no register grows without
 * limit.
 */
export type RegisterKey = string

export interface Register {
  /** Id of the command that set the register last, or 0. */
  readonly value: number
  /** Ids of all commands that were applied to the register, in order. */
  readonly applied: readonly number[]
}

/**
 * Registers by slice and by name. A command copies only the slice that it changes. This is no `Table`,
 * because some tests use longer keys than a `Table` allows.
 */
export interface Registers {
  readonly slices: Readonly<Record<string, Readonly<Record<string, Register>>>>
  /** Why members left, by nodeid, until they return. */
  readonly left: Readonly<Record<string, LeaveReason>>
}

interface WriteInput {
  readonly key: RegisterKey
  /** Unique in the history, and above 0. It is also the value that is written. */
  readonly id: number
}

interface CompareAndSetInput extends WriteInput {
  readonly expected: number
}

export type RegisterCommands = {
  readonly write: (input: WriteInput) => void
  /** Sets the register if its value is `expected`. Returns whether it did. */
  readonly compareAndSet: (input: CompareAndSetInput) => boolean
}

/** Adds the command to the list of its register, and returns the register. */
function touch({ slices }: DraftState<Registers>, { key, id }: WriteInput): DraftState<Register> {
  const { slice, name } = partsOf(key)
  slices[slice] ??= {}
  slices[slice][name] ??= { value: 0, applied: [] }
  const register = slices[slice][name]
  register.applied.push(id)
  return register
}

export const registers: Machine<Registers, RegisterCommands> = defineMachine({
  name: 'nemesis-registers',
  version: 1,
  initial: (): Registers => ({ slices: {}, left: {} }),
  onMembership(state, { joined, left }) {
    for (const { nodeid, reason } of left) state.left[nodeid] = reason
    for (const { nodeid } of joined) delete state.left[nodeid]
  },
  reducers: {
    write(state, input: WriteInput) {
      touch(state, input).value = input.id
    },
    compareAndSet(state, input: CompareAndSetInput) {
      const register = touch(state, input)
      if (register.value !== input.expected) return false
      register.value = input.id
      return true
    },
  },
})

export function registerAt(state: Registers, key: RegisterKey): Register {
  const { slice, name } = partsOf(key)
  return state.slices[slice]?.[name] ?? { value: 0, applied: [] }
}

export function contentsOf({ slices }: Registers): Record<RegisterKey, Register> {
  const entries = Object.entries(slices).flatMap(([slice, byName]) =>
    Object.entries(byName).map(([name, register]) => [`${slice}/${name}`, register] as const),
  )
  return Object.fromEntries(entries)
}

/** Returns a digest that does not depend on the order in which registers were created. */
export function digestOf(state: Registers): string {
  const sorted = Object.entries(contentsOf(state)).sort(([a], [b]) => (a < b ? -1 : 1))
  return createHash('sha256').update(JSON.stringify(sorted)).digest('hex').slice(0, 16)
}

function partsOf(key: RegisterKey): { slice: string; name: string } {
  const [slice = '', name = ''] = key.split('/')
  return { slice, name }
}

/** The process of a replica receives these settings as an argument, in JSON. */
export interface ReplicaSettings {
  readonly group: string
  readonly voters: readonly number[]
  readonly limits?: Partial<ReplicaLimits>
  /** Option of the CPG transport. With 0, each message is sent separately. */
  readonly packBytesMax?: number
  /** Folder of the replica's storage. Without it the replica has none. */
  readonly storagePath?: string
}

export type ClientInput =
  | { readonly type: 'read'; readonly key: RegisterKey }
  | ({ readonly type: 'write' } & WriteInput)
  | ({ readonly type: 'compare-and-set' } & CompareAndSetInput)

/** The orders that the nemesis sends to the process of a replica. */
export interface Orders {
  client(asked: { input: ClientInput; deadlineMs: number }): RegisterResult
  /** Returns `null` if the replica is not open yet. */
  status(asked: null): StatusSummary | null
  /**
   * Returns the digest of a state that contains everything committed before the process received the order.
   */
  digest(asked: { deadlineMs: number }): string
  contents(asked: { deadlineMs: number }): Readonly<Record<RegisterKey, Register>>
  changeVoters(asked: { add: number[]; remove: number[]; deadlineMs: number }): VoterPlan
  close(asked: null): null
}

/** Outcome of a client's operation. `invokedAt` and `returnedAt` are values of `instantMs`. */
export interface RegisterResult {
  readonly invokedAt: number
  readonly returnedAt: number
  /** `unapplied` operations certainly had no effect. `unknown` operations may have had an effect. */
  readonly became: 'ok' | 'unapplied' | 'unknown'
  /** For `read`, the value. For `compare-and-set`, whether it has set the register. */
  readonly value?: number | boolean
  /** For `read`, the number of commands that were applied to the register before. */
  readonly place?: number
  readonly code?: string
}

/** The parts of `replica.status` that the nemesis needs, and `left` of the replica's state. */
export interface StatusSummary {
  readonly primary: boolean
  readonly members: readonly number[]
  readonly left: Registers['left']
  readonly applied: number
  readonly committed: number
  readonly divergences: number
  /** Process ids of other members that do not read their messages. */
  readonly slowConsumers: readonly number[]
  readonly pendingCommands: number
  /** Number of messages that the replica could not read. */
  readonly unreadable: number
  /** Why the replica has stopped, or `null`. */
  readonly ended: string | null
}

/** A message that a process sends without being asked. */
export interface Report {
  /** `opened`, `open-failed` (not repeated for the same error), or the name of an event of the replica. */
  readonly event: string
  readonly text: string
}

export interface OrderMessage {
  readonly number: number
  readonly kind: keyof Orders
  readonly asked: unknown
}

export type ResponseMessage =
  | { readonly number: number; readonly response: unknown }
  | { readonly number: number; readonly error: string }
  | Report
