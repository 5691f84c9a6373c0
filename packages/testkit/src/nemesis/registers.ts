// The machine that the nemesis tests, and the IPC protocol between the nemesis and its replica processes. The
// nemesis sends requests, and a process sends back responses as well as unsolicited reports.
//
// The machine is a map of registers. Each register remembers the sequence of commands that were applied to
// it, so the state reveals a command that was applied twice, or confirmed and then lost.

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
 * Key of a register: `slice/name`. A slice is a set of registers that clients use only for a while, so that
 * no register grows without limit.
 */
export type RegisterKey = string

export interface Register {
  /** Id of the command that last set the register, or 0. */
  readonly value: number

  /** Ids of all commands that were applied to the register, in order. */
  readonly applied: readonly number[]
}

/**
 * Registers by slice and by name. A command copies only the slice that it changes. We cannot use a `Table`,
 * because some tests use longer keys than a `Table` allows.
 */
export interface Registers {
  readonly slices: Readonly<Record<string, Readonly<Record<string, Register>>>>

  /** The reason why each absent member left, by node id. */
  readonly left: Readonly<Record<string, LeaveReason>>
}

interface WriteInput {
  readonly key: RegisterKey

  /** A positive number that is unique in the history, and doubles as the value to write. */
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

/** Appends a command to its register's list, creating the register if necessary, and returns the register. */
function recordCommand({ slices }: DraftState<Registers>, { key, id }: WriteInput): DraftState<Register> {
  const { slice, name } = parseKey(key)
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
      const register = recordCommand(state, input)
      register.value = input.id
    },

    compareAndSet(state, input: CompareAndSetInput) {
      const register = recordCommand(state, input)
      if (register.value !== input.expected) return false

      register.value = input.id
      return true
    },
  },
})

/** Returns a register, or an empty one if no command has touched it. */
export function registerAt(state: Registers, key: RegisterKey): Register {
  const { slice, name } = parseKey(key)
  return state.slices[slice]?.[name] ?? { value: 0, applied: [] }
}

/** Returns all registers by their full keys. */
export function flattenRegisters({ slices }: Registers): Record<RegisterKey, Register> {
  const byKey: Record<RegisterKey, Register> = {}

  for (const [slice, byName] of Object.entries(slices)) {
    for (const [name, register] of Object.entries(byName)) byKey[`${slice}/${name}`] = register
  }
  return byKey
}

const digestLength = 16

/** Returns a digest that does not depend on the order in which registers were created. */
export function computeDigest(state: Registers): string {
  const sorted = Object.entries(flattenRegisters(state)).sort(([a], [b]) => (a < b ? -1 : 1))
  return createHash('sha256').update(JSON.stringify(sorted)).digest('hex').slice(0, digestLength)
}

function parseKey(key: RegisterKey): { slice: string; name: string } {
  const [slice = '', name = ''] = key.split('/')
  return { slice, name }
}

/** The settings that a replica process receives as a JSON command line argument. */
export interface ReplicaSettings {
  readonly group: string
  readonly voters: readonly number[]
  readonly limits?: Partial<ReplicaLimits>

  /** Option of the CPG transport. With 0, each message is sent separately. */
  readonly packBytesMax?: number

  /** The replica's data directory. By default, the replica keeps everything in memory. */
  readonly storagePath?: string
}

export type ClientInput =
  | { readonly type: 'read'; readonly key: RegisterKey }
  | ({ readonly type: 'write' } & WriteInput)
  | ({ readonly type: 'compare-and-set' } & CompareAndSetInput)

/** The requests that the nemesis sends to a replica process, with their parameters and responses. */
export interface Requests {
  client(params: { input: ClientInput; deadlineMs: number }): RegisterResult

  /** Returns `null` if the replica is not open yet. */
  status(params: null): StatusSummary | null

  /**
   * Returns the digest of a state that contains everything committed before the process received the request.
   */
  digest(params: { deadlineMs: number }): string

  contents(params: { deadlineMs: number }): Readonly<Record<RegisterKey, Register>>
  changeVoters(params: { add: number[]; remove: number[]; deadlineMs: number }): VoterPlan
  close(params: null): null
}

/** Outcome of a client's operation. `invokedAt` and `returnedAt` are values of `instantMs`. */
export interface RegisterResult {
  readonly invokedAt: number
  readonly returnedAt: number

  /** `unapplied` operations certainly had no effect. `unknown` operations may have had an effect. */
  readonly became: 'ok' | 'unapplied' | 'unknown'

  /** For `read`, the value. For `compare-and-set`, whether it set the register. */
  readonly value?: number | boolean

  /** For `read`, the number of commands that were applied to the register before. */
  readonly place?: number

  /** The error code, if the operation failed. */
  readonly code?: string
}

/** The parts of `replica.status` that the nemesis needs, plus the `left` field of the state. */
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

  /** The reason why the replica stopped, or `null` while it is running. */
  readonly ended: string | null
}

/** A message that a process sends without being asked. */
export interface Report {
  /** `opened`, `open-failed` (not repeated for the same error), or the name of a replica event. */
  readonly event: string

  readonly text: string
}

export interface RequestMessage {
  /** A sequence number, which the response repeats. */
  readonly number: number

  readonly kind: keyof Requests

  /** The request's parameters. */
  readonly asked: unknown
}

/** Any message from a replica process to the nemesis. */
export type ResponseMessage =
  | { readonly number: number; readonly response: unknown }
  | { readonly number: number; readonly error: string }
  | Report
