// The caller of a command: the client for which a replica has submitted it. It travels in the log with the
// command.

import type { Command, InputVariant } from './commands.ts'

/** A client that the submitting process has authenticated. No input of the client can change it. */
export interface Caller {
  /** Identifies the client. In a service, the names of its own users start with `user:`: see `isUser`. */
  readonly name: string
  /** The client's role, such as `client` or `operator`. */
  readonly role: string
  /** Facts that the service's `authenticate` has returned about a user. Identities of the group have none. */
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

/**
 * Returns whether a caller is one of a service's own users, and not an identity of the group such as a
 * worker.
 */
export const isUser = (caller: Caller | null): caller is Caller & { readonly name: `user:${string}` } =>
  caller !== null && isUserName(caller.name)

/**
 * Returns whether a client is a user of a service. There can be any number of users, so they have common
 * limits.
 */
export const isUserName = (name: string): boolean => name.startsWith('user:')

/**
 * Users can fill this part of the memory, the timers and the effects. The rest is reserved for other callers.
 */
export const userShare = 0.8

/** Name of the command that carries another command with its caller. Its input is `[caller, name, input]`. */
const callerCommand = '$as'

export function isCaller(caller: unknown): caller is Caller {
  const { name, role } = Object(caller) as Partial<Caller>
  return typeof name === 'string' && typeof role === 'string'
}

/** Returns the arguments of `encodeVariants` for a command with this caller, if there is one. */
export function withCaller(
  name: string,
  variants: readonly InputVariant[],
  caller: Caller | undefined,
): readonly [name: string, variants: readonly InputVariant[]] {
  if (caller === undefined) return [name, variants]
  return [callerCommand, variants.map((variant) => ({ ...variant, input: [caller, name, variant.input] }))]
}

/** Returns the command that `withCaller` has wrapped, and its caller; `null` for other commands. */
export function readCaller(
  name: string | null,
  input: unknown,
): (Command & { readonly caller: Caller }) | null {
  if (name !== callerCommand || !Array.isArray(input) || !isCaller(input[0])) return null
  return { caller: input[0], name: String(input[1]), input: input[2] }
}
