// The caller of a command is the client on whose behalf a replica submitted it. It is stored in the log with
// the command, so that the reducer sees the same `ctx.caller` on every replica.
//
// There are two kinds of caller: identities that the group manages, such as operators and workers, and the
// users that a service authenticates itself. Since there can be many users, they share common limits.

import type { Command, InputVariant } from './commands.ts'

/** A client that the submitting process has authenticated. The client's input cannot affect it. */
export interface Caller {
  /** Identifies the client. In a service, the names of its own users start with `user:`: see `isUser`. */
  readonly name: string

  /** The client's role, such as `client` or `operator`. */
  readonly role: string

  /** Facts that the service's `authenticate` returned about a user. Absent for other callers. */
  readonly claims?: Claims
}

/**
 * Facts about a user, such as its tenant. They must be JSON, and are stored in the log with each command.
 * Declare them once, for `authenticate`, reducers, queries and watches:
 *
 * ```ts
 * declare module '@quorate/core' {
 *   interface Claims {
 *     readonly org: string
 *   }
 * }
 * ```
 */
// biome-ignore lint/suspicious/noEmptyInterface: applications augment it.
export interface Claims {}

/** The fraction of the memory, timers and effects that users may fill. The rest is kept for other callers. */
export const userShare = 0.8

/** Name of the envelope that attaches a caller to a command. Its input is `[caller, name, input]`. */
const callerCommand = '$as'

/** Returns whether a caller is one of a service's users, as opposed to a group identity such as a worker. */
export function isUser(caller: Caller | null): caller is Caller & { readonly name: `user:${string}` } {
  return caller !== null && isUserName(caller.name)
}

export function isUserName(name: string): boolean {
  return name.startsWith('user:')
}

export function isCaller(value: unknown): value is Caller {
  const { name, role } = Object(value) as Partial<Caller>
  return typeof name === 'string' && typeof role === 'string'
}

/** Wraps a command in an envelope if it has a caller. Returns the arguments for `encodeVariants`. */
export function withCaller(
  name: string,
  variants: readonly InputVariant[],
  caller: Caller | undefined,
): readonly [name: string, variants: readonly InputVariant[]] {
  if (caller === undefined) return [name, variants]

  const wrapped = variants.map((variant) => ({ ...variant, input: [caller, name, variant.input] }))
  return [callerCommand, wrapped]
}

/** Unwraps an envelope that `withCaller` created. Returns `null` for any other command. */
export function readCaller(
  name: string | null,
  input: unknown,
): (Command & { readonly caller: Caller }) | null {
  if (name !== callerCommand || !Array.isArray(input)) return null

  const [caller, innerName, innerInput] = input
  return isCaller(caller) ? { caller, name: String(innerName), input: innerInput } : null
}
