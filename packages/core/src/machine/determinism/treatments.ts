// The vocabulary of the table in built-ins.ts. Each member of a built-in object has one *treatment*:
//
// - `pure`: it gives the same result on every replica, or gives the machine none, like `console.log`.
// - `trapped`: the guard rejects it, with a hint on what to do instead.
// - `substituted`: the guard rejects it, and without the guard, it is made deterministic (substitutes.ts).
// - `undetected`: it can differ between replicas, but a trap is impossible or would do more harm than good.

export type Treatment = 'pure' | 'trapped' | 'substituted' | 'undetected'

/** Names separated by whitespace, or a pattern. */
export type Names = string | RegExp

/** How the guard rejects a member. */
export interface TrapRule {
  readonly hint: string

  /** The first protocol version with this trap. Earlier entries may have used the member (R3.7). */
  readonly since: number

  /** Whether calling the member is forbidden, or even reading it. */
  readonly access: 'call' | 'read'

  /** Whether module-traps.ts installs the trap for a global too. Those of modules are always permanent. */
  readonly isPermanent: boolean
}

/** Members of one object that have the same treatment. */
export interface MemberGroup {
  readonly treatment: Treatment
  readonly names: Names

  /** Absent if the members are not trapped, or have a trap of their own. */
  readonly trap?: TrapRule
}

type Topic =
  | 'time'
  | 'randomness'
  | 'timer'
  | 'io'
  | 'host'
  | 'asynchronous'
  | 'output'
  | 'timeZone'
  | 'missingTimeZone'
  | 'namedTimeZone'
  | 'locale'

/** Each hint completes the error message of a forbidden call. */
export const hints: Readonly<Record<Topic, string>> = {
  time: 'use ctx.now (for dates, ctx.timeOfDay), or pass the time to the command as input. If a logger made this call, use the console instead',
  randomness: 'use ctx.random() or ctx.id(), or pass the value to the command as input',
  timer: 'use ctx.schedule',
  io: 'do it before submit, and pass its result to the command as input',
  host: 'it depends on the process, its host or its version of Node.js. Pass the value to the command as input',
  asynchronous: 'it is asynchronous. Use its variant that ends in Sync',
  output: 'use the console instead',
  timeZone:
    "it depends on the node's time zone. Use getTime, toISOString and the functions with UTC in their names",
  missingTimeZone:
    "it depends on the node's time zone, because the string names none. End the string with Z, or use Date.UTC",
  namedTimeZone:
    "the rules of a time zone depend on the version of Node.js. Use 'UTC' or an offset such as '+01:00', or convert the time before submit",
  locale: "it depends on the node's locale. Compare with < and >, and format values outside of reducers",
}

export function pure(names: Names): MemberGroup {
  return { treatment: 'pure', names }
}

export function undetected(names: Names): MemberGroup {
  return { treatment: 'undetected', names }
}

export function trapped(
  names: Names,
  hint: string,
  options: Partial<Omit<TrapRule, 'hint'>> = {},
): MemberGroup {
  return {
    treatment: 'trapped',
    names,
    trap: { hint, since: 1, access: 'call', isPermanent: false, ...options },
  }
}

/** For members that have their own traps, because only some of their uses are forbidden. */
export function partlyTrapped(names: Names): MemberGroup {
  return { treatment: 'trapped', names }
}

export function substituted(names: Names, hint: string): MemberGroup {
  return { ...trapped(names, hint), treatment: 'substituted' }
}

/** Returns the listed names, or the object's own members that match the pattern. */
export function listNames(object: object, names: Names): readonly string[] {
  if (typeof names === 'string') return names.trim().split(/\s+/)
  return Object.getOwnPropertyNames(object).filter((name) => names.test(name))
}
