// The calls that a machine must not make, and the traps that replace them. To forbid another call, add it to
// a list below.
//
// - Temporary traps replace properties of global objects (Date, Math, Intl, process) while a machine runs.
//   Reducers are synchronous, so no other code runs meanwhile.
// - Permanent traps replace functions of Node's modules, such as `fs`. There are hundreds, too many to
//   replace each time a machine runs. They allow every call unless a machine is running, and also affect
//   functions that a module has imported by name. Only our own processes have them: see `trapModules`.
//
// A machine can use the console, because console methods return nothing.

import { toPrintable } from './printable.ts'

const advice = {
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

type Holder = Record<string, unknown>
type AnyFunction = (...given: readonly unknown[]) => unknown

// ---- Temporary traps

/** Replaces a property while a machine runs. */
export interface Trap {
  set(): void
  remove(): void
}

/** The functions of guard.ts that the traps use. */
interface TrapActions {
  violate(call: string, instead: string): never
  /** Runs a permitted function, such as `console.log`, that makes forbidden calls internally. */
  withoutTraps<T>(harmless: () => T): T
}

type Forbidden<Which> = readonly [holder: object, name: string, properties: Which, instead: string]

/** The types of Temporal, by name. Node.js has Temporal since version 26. */
const { Temporal = {} } = globalThis as {
  Temporal?: Readonly<Record<string, { readonly prototype: object }>>
}

const forbiddenFunctions: readonly Forbidden<readonly string[] | RegExp>[] = [
  [Date, 'Date', ['now'], advice.time],
  [performance, 'performance', ['now', 'mark', 'measure', 'toJSON', 'eventLoopUtilization'], advice.time],
  [process, 'process', ['hrtime', 'uptime', 'cpuUsage', 'memoryUsage', 'resourceUsage'], advice.time],
  [process.hrtime, 'process.hrtime', ['bigint'], advice.time],
  [Math, 'Math', ['random'], advice.randomness],
  [crypto, 'crypto', ['getRandomValues', 'randomUUID'], advice.randomness],
  [globalThis, '', ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'], advice.timer],
  [process, 'process', ['nextTick'], advice.timer],
  [AbortSignal, 'AbortSignal', ['timeout'], advice.timer],
  [globalThis, '', ['fetch'], advice.io],
  [Date.prototype, 'date', /^(get|set)(?!UTC|Time$)|^to(Date|Time)?String$/, advice.timeZone],
  [Date.prototype, 'date', /Locale/, advice.locale],
  [String.prototype, 'string', /locale/i, advice.locale],
  [Number.prototype, 'number', /Locale/, advice.locale],
  [BigInt.prototype, 'bigint', /Locale/, advice.locale],
  [Intl, 'Intl', /^[A-Z](?!ocale$)/, advice.locale],
  ...Object.getOwnPropertyNames(Temporal).map((name): Forbidden<RegExp> => {
    const type = Temporal[name] as { readonly prototype: object }
    return name === 'Now'
      ? [type, 'Temporal.Now', /./, advice.time]
      : [type.prototype, `Temporal.${name}`, /Locale/, advice.locale]
  }),
]

/** The methods that print values. */
const consoleMethods = [
  'log',
  'info',
  'warn',
  'error',
  'debug',
  'trace',
  'dir',
  'dirxml',
  'table',
  'assert',
  'group',
  'groupCollapsed',
  'timeLog',
]

export function makeTemporaryTraps(actions: TrapActions): Trap[] {
  return [
    ...dateTraps(actions),
    ...forbiddenFunctions.flatMap((each) => functionTraps(each, actions)),
    ...consoleMethods.map((property) => harmlessTrap(console, property, actions)),
    // Node.js emits warnings, for example about deprecated functions, and uses process.nextTick for that.
    harmlessTrap(process, 'emitWarning', actions),
  ]
}

function functionTraps(
  [object, name, which, instead]: Forbidden<readonly string[] | RegExp>,
  { violate }: TrapActions,
): Trap[] {
  const properties =
    which instanceof RegExp
      ? Object.getOwnPropertyNames(object).filter((property) => which.test(property))
      : which
  return properties.flatMap((property) => {
    const holder = holderOf(object, property)
    const original = holder && Object.getOwnPropertyDescriptor(holder, property)
    if (!holder || !original?.writable || typeof original.value !== 'function') return []
    const violated = () => violate(name === '' ? property : `${name}.${property}`, instead)
    // A proxy keeps the properties of the function, such as process.hrtime.bigint, which has its own trap.
    return [
      replacement(holder, property, new Proxy(original.value, { apply: violated, construct: violated })),
    ]
  })
}

/**
 * Allows only `new Date(value)`. `new Date()` depends on the time, and `new Date(year, month)` on the time
 * zone.
 */
function dateTraps({ violate }: TrapActions): Trap[] {
  const trapped = new Proxy(RealDate, {
    construct(target, given, newTarget) {
      if (given.length === 0) violate('new Date()', advice.time)
      if (given.length > 1) violate('new Date(year, month, …)', `${advice.timeZone}, such as Date.UTC`)
      if (lacksTimeZone(given[0])) violate(`new Date('${given[0]}')`, advice.missingTimeZone)
      return Reflect.construct(target, given, newTarget)
    },
    apply: () => violate('Date()', advice.time),
  })
  const parse = (text: string): number =>
    lacksTimeZone(text) ? violate(`Date.parse('${text}')`, advice.missingTimeZone) : parseDate(text)
  return [
    replacement(globalThis as unknown as Holder, 'Date', trapped),
    replacement(RealDate.prototype as unknown as Holder, 'constructor', trapped),
    replacement(RealDate as unknown as Holder, 'parse', parse),
  ]
}

/**
 * A test may have replaced the global by a fake when a machine first runs, and that fake must not outlive the
 * test.
 */
const RealDate = Date
const parseDate = Date.parse
const dayOnly = /^([+-]\d\d)?\d{4}(-\d\d){0,2}$/
const withTimeZone = /(Z|UTC?|GMT|[ECMP][SD]T|:\d\d(\.\d+)?\s*(UTC|GMT)?[+-]\d\d:?(\d\d)?)\s*(\(.*\)\s*)?$/i

/**
 * Returns whether a string is a date in local time. `2020-02-03` is in UTC, unless a space precedes or
 * follows it.
 */
function lacksTimeZone(text: unknown): boolean {
  return (
    typeof text === 'string' &&
    !dayOnly.test(text) &&
    !withTimeZone.test(text) &&
    !Number.isNaN(parseDate(text))
  )
}

/**
 * Lets a function print without traps. For example, the console uses process.nextTick to write into a pipe.
 */
function harmlessTrap(object: object, property: string, { withoutTraps }: TrapActions): Trap {
  const holder = object as Holder
  const call: AnyFunction = (...given) =>
    withoutTraps(() => Reflect.apply(holder[property] as AnyFunction, object, toPrintable(property, given)))
  return replacement(holder, property, call)
}

/** Returns a trap. Each `set` reads the original again, because a test may have replaced it with a fake. */
function replacement(holder: Holder, property: string, trap: unknown): Trap {
  let original: unknown
  let isOwn = true
  return {
    set() {
      original = holder[property]
      isOwn = Object.hasOwn(holder, property)
      holder[property] = trap
    },
    remove() {
      if (isOwn) holder[property] = original
      else delete holder[property]
    },
  }
}

/** Returns the object in the prototype chain that has the property itself. */
function holderOf(object: object, property: string): Holder | null {
  let holder: object | null = object
  while (holder !== null && !Object.hasOwn(holder, property)) holder = Object.getPrototypeOf(holder)
  return holder as Holder | null
}

// ---- Permanent traps

/** Throws if a machine is running. */
type Forbid = (call: string, instead: string) => void

/**
 * Matches functions, but not classes. If a class were replaced, `object.constructor === Class` would be
 * false.
 */
const functionNames = /^[a-z_]/

const forbiddenExports: readonly (readonly [module: string, instead: string, which?: RegExp])[] = [
  ['fs', advice.io],
  ['fs/promises', advice.io],
  ['child_process', advice.io],
  ['cluster', advice.io],
  ['dgram', advice.io],
  ['dns', advice.io],
  ['dns/promises', advice.io],
  ['http', advice.io, /^(?!validate)[a-z_]/],
  ['http2', advice.io],
  ['https', advice.io],
  ['net', advice.io, /^(?!isIP)[a-z_]/],
  ['os', advice.io],
  ['readline', advice.io],
  ['tls', advice.io],
  ['worker_threads', advice.io, /^([a-z_]|Worker$|BroadcastChannel$)/],
  ['timers', advice.timer, /^set/],
  ['timers/promises', advice.timer, /^set/],
  // Signatures are random with some types of keys, such as EC keys.
  [
    'crypto',
    advice.randomness,
    /^(random|pseudoRandom|prng$|rng$|generate|publicEncrypt$|sign$|createSign$|(create|get)(ECDH|DiffieHellman))/,
  ],
  ['crypto', advice.asynchronous, /^(pbkdf2|scrypt|hkdf|checkPrime)$/],
  ['zlib', advice.asynchronous, /^(?!create|crc32)[a-z]\w*(?<!Sync)$/],
]

/** Methods of objects that may exist before the machine runs, such as an open socket. */
const forbiddenMethods: readonly (readonly [module: string, type: string, which: RegExp])[] = [
  ['net', 'Socket', /^connect$/],
  ['net', 'Server', /^listen$/],
  ['dgram', 'Socket', /^(bind|connect|send)$/],
  ['stream', 'Writable', /^(write|end)$/],
  ['stream', 'Duplex', /^(write|end)$/],
]

const forbiddenProperties: readonly Forbidden<RegExp>[] = [
  [process, 'process', /^p?pid$/, `${advice.io}; ctx.origin says which process submitted the command`],
  [process, 'process', /^std(out|err)$/, advice.output],
  [process, 'process', /^stdin$/, advice.io],
  [Object.getPrototypeOf(performance), 'performance', /^(timeOrigin|nodeTiming)$/, advice.time],
]

export function setPermanentTraps(forbid: Forbid): void {
  for (const [module, instead, which = functionNames] of forbiddenExports) {
    const name = module.replace('/', '.')
    for (const property of configurable(exportsOf(module), which)) {
      trapFunction(exportsOf(module), property, () => forbid(`${name}.${property}`, instead))
    }
  }
  for (const [module, type, which] of forbiddenMethods) {
    const { prototype } = exportsOf(module)[type] as { readonly prototype: Holder }
    for (const property of configurable(prototype, which)) {
      trapFunction(prototype, property, () => forbid(`${type.toLowerCase()}.${property}`, advice.io))
    }
  }
  for (const [holder, name, which, instead] of forbiddenProperties) {
    for (const property of configurable(holder, which)) {
      trapProperty(holder, property, () => forbid(`${name}.${property}`, instead))
    }
  }
  const { syncBuiltinESMExports } = process.getBuiltinModule('node:module')
  syncBuiltinESMExports()
}

/** Returns the exports of one of Node's modules, or an empty object if this build of Node.js lacks it. */
const exportsOf = (module: string): Holder => (process.getBuiltinModule(module) ?? {}) as Holder

function configurable(holder: object, which: RegExp): string[] {
  const descriptors = Object.entries(Object.getOwnPropertyDescriptors(holder))
  return descriptors.flatMap(([property, { configurable }]) =>
    configurable && which.test(property) ? [property] : [],
  )
}

function trapFunction(holder: Holder, property: string, forbid: () => void): void {
  const original = holder[property]
  if (typeof original !== 'function') return
  const value: unknown = new Proxy(original, {
    apply(target, self, given) {
      forbid()
      return Reflect.apply(target as () => unknown, self, given)
    },
    construct(target, given, newTarget) {
      forbid()
      return Reflect.construct(target, given, newTarget === value ? target : newTarget)
    },
  })
  const enumerable = Object.prototype.propertyIsEnumerable.call(holder, property)
  Object.defineProperty(holder, property, { value, enumerable, writable: true, configurable: true })
}

function trapProperty(holder: object, property: string, forbid: () => void): void {
  const original = Object.getOwnPropertyDescriptor(holder, property) as PropertyDescriptor
  const { get = () => original.value, set = () => {}, enumerable = true } = original
  const read = function (this: unknown): unknown {
    forbid()
    return Reflect.apply(get, this, [])
  }
  Object.defineProperty(holder, property, { get: read, set, enumerable, configurable: true })
}
