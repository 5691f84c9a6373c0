// The calls that a machine must not make, each with a hint on what to do instead. To forbid another call, add
// it to one of the lists. global-traps.ts enforces `forbiddenGlobals`, and module-traps.ts enforces the rest.

type Topic =
  | 'time'
  | 'randomness'
  | 'timer'
  | 'io'
  | 'asynchronous'
  | 'output'
  | 'timeZone'
  | 'missingTimeZone'
  | 'locale'

/** Each hint completes the error message of a forbidden call. */
export const hints: Readonly<Record<Topic, string>> = {
  time: 'use ctx.now (for dates, ctx.timeOfDay), or pass the time to the command as input. If a logger made this call, use the console instead',
  randomness: 'use ctx.random() or ctx.id(), or pass the value to the command as input',
  timer: 'use ctx.schedule',
  io: 'do it before submit, and pass its result to the command as input',
  asynchronous: 'it is asynchronous. Use its variant that ends in Sync',
  output: 'use the console instead',
  timeZone:
    "it depends on the node's time zone. Use getTime, toISOString and the functions with UTC in their names",
  missingTimeZone:
    "it depends on the node's time zone, because the string names none. End the string with Z, or use Date.UTC",
  locale: "it depends on the node's locale. Compare with < and >, and format values outside of reducers",
}

/** Members of an object, listed by name or matched by a pattern. `label` stands for the object in errors. */
export type MemberRule<Names = readonly string[] | RegExp> = readonly [
  object: object,
  label: string,
  names: Names,
  hint: string,
]

type ExportRule = readonly [module: string, names: RegExp, hint: string]
type MethodRule = readonly [module: string, className: string, names: RegExp]

const localTimeMethods = /^(get|set)(?!UTC|Time$)|^to(Date|Time)?String$/
const classesExceptLocale = /^[A-Z](?!ocale$)/

/**
 * Functions of global objects. The `Date` constructor and `Date.parse` have their own traps, because only
 * some of their uses are forbidden.
 */
export const forbiddenGlobals: readonly MemberRule[] = [
  [Date, 'Date', ['now'], hints.time],
  [performance, 'performance', ['now', 'mark', 'measure', 'toJSON', 'eventLoopUtilization'], hints.time],
  [process, 'process', ['hrtime', 'uptime', 'cpuUsage', 'memoryUsage', 'resourceUsage'], hints.time],
  [process.hrtime, 'process.hrtime', ['bigint'], hints.time],

  [Math, 'Math', ['random'], hints.randomness],
  [crypto, 'crypto', ['getRandomValues', 'randomUUID'], hints.randomness],

  [globalThis, '', ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'], hints.timer],
  [process, 'process', ['nextTick'], hints.timer],
  [AbortSignal, 'AbortSignal', ['timeout'], hints.timer],
  [globalThis, '', ['fetch'], hints.io],

  [Date.prototype, 'date', localTimeMethods, hints.timeZone],
  [Date.prototype, 'date', /Locale/, hints.locale],
  [String.prototype, 'string', /locale/i, hints.locale],
  [Number.prototype, 'number', /Locale/, hints.locale],
  [BigInt.prototype, 'bigint', /Locale/, hints.locale],
  [Intl, 'Intl', classesExceptLocale, hints.locale],
  ...listTemporalRules(),
]

/** Matches functions but not classes, since replacing a class would break `object.constructor === Class`. */
const allFunctions = /^[a-z_]/

/** Includes signing, which is randomized for some types of key, such as EC keys. */
const randomizedCrypto =
  /^(random|pseudoRandom|prng$|rng$|generate|publicEncrypt$|sign$|createSign$|(create|get)(ECDH|DiffieHellman))/

/** Functions that Node's built-in modules export. */
export const forbiddenExports: readonly ExportRule[] = [
  ['fs', allFunctions, hints.io],
  ['fs/promises', allFunctions, hints.io],
  ['child_process', allFunctions, hints.io],
  ['cluster', allFunctions, hints.io],
  ['dgram', allFunctions, hints.io],
  ['dns', allFunctions, hints.io],
  ['dns/promises', allFunctions, hints.io],
  ['http', /^(?!validate)[a-z_]/, hints.io],
  ['http2', allFunctions, hints.io],
  ['https', allFunctions, hints.io],
  ['net', /^(?!isIP)[a-z_]/, hints.io],
  ['os', allFunctions, hints.io],
  ['readline', allFunctions, hints.io],
  ['tls', allFunctions, hints.io],
  ['worker_threads', /^([a-z_]|Worker$|BroadcastChannel$)/, hints.io],

  ['timers', /^set/, hints.timer],
  ['timers/promises', /^set/, hints.timer],

  ['crypto', randomizedCrypto, hints.randomness],
  ['crypto', /^(pbkdf2|scrypt|hkdf|checkPrime)$/, hints.asynchronous],
  ['zlib', /^(?!create|crc32)[a-z]\w*(?<!Sync)$/, hints.asynchronous],
]

/** I/O methods of objects that may exist before the machine runs, such as an open socket. */
export const forbiddenMethods: readonly MethodRule[] = [
  ['net', 'Socket', /^connect$/],
  ['net', 'Server', /^listen$/],
  ['dgram', 'Socket', /^(bind|connect|send)$/],
  ['stream', 'Writable', /^(write|end)$/],
  ['stream', 'Duplex', /^(write|end)$/],
]

/** Properties that a machine must not even read. */
export const forbiddenProperties: readonly MemberRule<RegExp>[] = [
  [process, 'process', /^p?pid$/, `${hints.io}; ctx.origin says which process submitted the command`],
  [process, 'process', /^std(out|err)$/, hints.output],
  [process, 'process', /^stdin$/, hints.io],
  [Object.getPrototypeOf(performance), 'performance', /^(timeOrigin|nodeTiming)$/, hints.time],
]

/** Returns no rules on a Node.js that was built without Temporal. */
function listTemporalRules(): MemberRule[] {
  const { Temporal = {} } = globalThis as { Temporal?: Readonly<Record<string, object>> }

  return Object.getOwnPropertyNames(Temporal).map((name): MemberRule => {
    const member = Temporal[name] as { readonly prototype: object }
    if (name === 'Now') return [member, 'Temporal.Now', /./, hints.time]
    return [member.prototype, `Temporal.${name}`, /Locale/, hints.locale]
  })
}
