// The table of everything that Node.js offers a machine: each global and each built-in module, with the
// treatment of its members (treatments.ts). global-traps.ts and module-traps.ts create their traps from it.
//
// built-ins.test.ts fails if the running Node.js has a global, a module or a member that the table lacks. A new
// trap makes commands fail that used to succeed, so it needs the next protocol version as its `since`.

import {
  hints,
  listNames,
  type MemberGroup,
  type Names,
  partlyTrapped,
  pure,
  substituted,
  type TrapRule,
  trapped,
  undetected,
} from './treatments.ts'

/** One treatment for a whole object, or the groups of its members. */
type Row = 'pure' | 'undetected' | readonly MemberGroup[]

/** Stands last in a row, for all members that no earlier group has. */
const others = /./

/** Matches functions but not classes, since replacing a class would break `object.constructor === Class`. */
const allFunctions = /^[a-z_]/

const allMethods = /^(?!constructor$)/

const since4 = { since: 4 }
const readSince4 = { since: 4, access: 'read' } as const
const readPermanently = { access: 'read', isPermanent: true } as const

const ioModule: Row = [trapped(allFunctions, hints.io), undetected(others)]
const localeMethods: Row = [trapped(/locale/i, hints.locale), pure(others)]

const processMeters = 'hrtime uptime cpuUsage memoryUsage resourceUsage'
const processQueries = `threadCpuUsage availableMemory constrainedMemory getActiveResourcesInfo cwd umask
  getuid geteuid getgid getegid getgroups hasUncaughtExceptionCaptureCallback`
const processActions = `abort exit reallyExit execve kill chdir loadEnvFile dlopen binding openStdin ref unref
  setuid seteuid setgid setegid setgroups initgroups setSourceMapsEnabled
  setUncaughtExceptionCaptureCallback addUncaughtExceptionCaptureCallback`

/** Includes signing, which is randomized for some types of key, such as EC keys. */
const randomizedCrypto =
  /^(random|pseudoRandom|prng$|rng$|generate|publicEncrypt$|sign$|createSign$|(create|get)(ECDH|DiffieHellman))/

/** The keys are paths from `globalThis`. A global is either in the first row, or has its own. */
const globals: Readonly<Record<string, Row>> = {
  globalThis: [
    trapped('setTimeout setInterval setImmediate queueMicrotask', hints.timer),
    trapped('fetch', hints.io),
    trapped('WebSocket BroadcastChannel MessageChannel', hints.io, { since: 4, isPermanent: true }),
    partlyTrapped('Date'),

    pure(`globalThis global undefined NaN Infinity isFinite isNaN parseFloat parseInt eval console
      Object Function Array Boolean Number BigInt String Symbol RegExp JSON Proxy Reflect Iterator
      Map Set WeakMap WeakSet DisposableStack structuredClone clearTimeout clearInterval clearImmediate
      ArrayBuffer DataView Int8Array Int16Array Int32Array BigInt64Array Uint8Array Uint8ClampedArray
      Uint16Array Uint32Array BigUint64Array Float16Array Float32Array Float64Array WebAssembly
      atob btoa escape unescape decodeURI decodeURIComponent encodeURI encodeURIComponent
      TextDecoder TextEncoder URL URLPattern URLSearchParams Blob File FormData Headers
      AbortController EventTarget Event CustomEvent CloseEvent ErrorEvent MessageEvent
      ByteLengthQueuingStrategy CountQueuingStrategy`),

    // Only trapped functions give access to these.
    pure(`Crypto CryptoKey Navigator Storage MessagePort Performance PerformanceEntry PerformanceMark
      PerformanceMeasure PerformanceObserverEntryList PerformanceResourceTiming`),

    // An error's stack has the host's paths, and `Buffer.allocUnsafe` returns old memory.
    undetected(`Error AggregateError EvalError RangeError ReferenceError SuppressedError SyntaxError TypeError
      URIError DOMException QuotaExceededError Buffer`),

    // These deliver their results later, and a trap on `then` would also affect the promises of other code.
    undetected(`Promise AsyncDisposableStack Request Response SubtleCrypto PerformanceObserver
      CompressionStream DecompressionStream TextDecoderStream TextEncoderStream
      ReadableStream ReadableStreamBYOBReader ReadableStreamBYOBRequest ReadableByteStreamController
      ReadableStreamDefaultController ReadableStreamDefaultReader TransformStream
      TransformStreamDefaultController WritableStream WritableStreamDefaultController
      WritableStreamDefaultWriter`),

    // These differ only if an object outlives the call, as in a module-level variable. `gc` needs --expose-gc.
    undetected('WeakRef FinalizationRegistry SharedArrayBuffer gc'),

    // Libraries read these to find out where they run. The methods are trapped, in `Storage.prototype`.
    undetected('localStorage sessionStorage'),
  ],

  Date: [substituted('now', hints.time), partlyTrapped('parse'), pure('UTC')],
  'Date.prototype': [
    trapped(/^(get|set)(?!UTC|Time$)|^to(Date|Time)?String$/, hints.timeZone),
    trapped(/Locale/, hints.locale),
    pure(/UTC|^([gs]etTime|toISOString|toGMTString|toJSON|toTemporalInstant|valueOf)$/),
  ],
  'String.prototype': localeMethods,
  'Number.prototype': localeMethods,
  'BigInt.prototype': localeMethods,

  Math: [
    substituted('random', hints.randomness),
    pure(/^[A-Z]|^(abs|ceil|clz32|f16round|floor|fround|imul|max|min|round|sign|sqrt|sumPrecise|trunc)$/),

    // Their last digit may differ, but most uses round it away, and the operator `**` cannot be trapped.
    undetected(/^(a?(sin|cos|tan)h?|atan2|cbrt|exp|expm1|hypot|log|log1p|log2|log10|pow)$/),
  ],

  Intl: [
    trapped(/^[A-Z](?!ocale$)/, hints.locale),
    trapped('supportedValuesOf', hints.host, since4),

    // Like `toUpperCase` and `\p{…}`, these follow the Unicode data of Node.js.
    undetected('Locale getCanonicalLocales'),
  ],

  Temporal: [
    partlyTrapped('ZonedDateTime'),
    pure('Duration Instant PlainDate PlainDateTime PlainMonthDay PlainTime PlainYearMonth'),
  ],
  'Temporal.Now': [
    substituted('instant timeZoneId zonedDateTimeISO plainDateTimeISO plainDateISO plainTimeISO', hints.time),
  ],

  // zone-traps.ts has the methods that take a time zone.
  'Temporal.Duration.prototype': localeMethods,
  'Temporal.Instant.prototype': localeMethods,
  'Temporal.PlainDate.prototype': localeMethods,
  'Temporal.PlainDateTime.prototype': localeMethods,
  'Temporal.PlainMonthDay.prototype': localeMethods,
  'Temporal.PlainTime.prototype': localeMethods,
  'Temporal.PlainYearMonth.prototype': localeMethods,
  'Temporal.ZonedDateTime.prototype': localeMethods,

  performance: [
    trapped('now mark measure toJSON eventLoopUtilization', hints.time),
    trapped('timeOrigin', hints.time, readPermanently),
    trapped('getEntries getEntriesByName getEntriesByType timerify markResourceTiming', hints.time, since4),
    trapped('nodeTiming', hints.time, readPermanently),
    pure(
      'clearMarks clearMeasures clearResourceTimings setResourceTimingBufferSize onresourcetimingbufferfull',
    ),
  ],

  process: [
    trapped(processMeters, hints.time),
    trapped('nextTick', hints.timer),
    trapped(processQueries, hints.host, since4),
    trapped(processActions, hints.io, since4),
    trapped('pid ppid', `${hints.io}; ctx.origin says which process submitted the command`, readPermanently),
    trapped('stdout stderr', hints.output, readPermanently),
    trapped('stdin', hints.io, readPermanently),
    pure('emitWarning getBuiltinModule'),

    // Libraries, and Node.js itself, read their mode from these.
    undetected(`env arch platform version versions release config features argv argv0 execArgv execPath title
      allowedNodeEnvironmentFlags debugPort domain exitCode finalization mainModule moduleLoadList permission
      report sourceMapsEnabled channel connected disconnect send noDeprecation throwDeprecation
      traceDeprecation`),
  ],
  'process.hrtime': [trapped('bigint', hints.time)],
  'process.memoryUsage': [trapped('rss', hints.host, since4)],

  navigator: [
    trapped('language languages', hints.locale, readSince4),
    trapped('hardwareConcurrency', hints.host, readSince4),
    trapped('locks', hints.io, readSince4),

    // Libraries read these once, as zod does at its first use, so a trap would fire on one replica alone.
    undetected('platform userAgent'),
  ],

  crypto: [trapped('getRandomValues randomUUID', hints.randomness), undetected('subtle')],
  AbortSignal: [trapped('timeout', hints.timer), pure('abort any')],
  Atomics: [
    trapped('waitAsync', hints.timer, since4),
    trapped('isLockFree', hints.host, since4),
    pure('add and compareExchange exchange load notify or pause store sub xor'),

    // It only delays the call, unless another thread shares the memory. Simulations use it to imitate work.
    undetected('wait'),
  ],

  // The constructors read the clock, but only these properties reveal it.
  'Event.prototype': [trapped('timeStamp', hints.time, readSince4), pure(others)],
  'File.prototype': [trapped('lastModified', hints.time, readSince4), pure(others)],

  'Storage.prototype': [trapped('getItem setItem removeItem clear key', hints.io, since4)],
}

const modules: Readonly<Record<string, Row>> = {
  'node:assert': 'pure',
  'node:assert/strict': 'pure',
  'node:console': 'pure',
  'node:events': 'pure',
  'node:path': 'pure',
  'node:path/posix': 'pure',
  'node:path/win32': 'pure',
  'node:punycode': 'pure',
  'node:querystring': 'pure',
  'node:string_decoder': 'pure',
  'node:url': 'pure',
  'node:util/types': 'pure',

  'node:child_process': ioModule,
  'node:cluster': ioModule,
  'node:dgram': ioModule,
  'node:dns': ioModule,
  'node:dns/promises': ioModule,
  'node:fs': ioModule,
  'node:fs/promises': ioModule,
  'node:http2': ioModule,
  'node:https': ioModule,
  'node:os': ioModule,
  'node:readline': ioModule,
  'node:tls': ioModule,
  'node:http': [trapped(/^(?!validate)[a-z_]/, hints.io), undetected(others)],
  'node:net': [trapped(/^(?!isIP)[a-z_]/, hints.io), undetected(others)],
  'node:worker_threads': [trapped(/^([a-z_]|Worker$|BroadcastChannel$)/, hints.io), undetected(others)],
  'node:readline/promises': [trapped(allFunctions, hints.io, since4), undetected(others)],
  'node:sea': [trapped(allFunctions, hints.host, since4)],
  'node:sqlite': [trapped('Database DatabaseSync backup', hints.io, since4), undetected(others)],
  'node:tty': [trapped('isatty', hints.host, since4), undetected('ReadStream WriteStream')],
  'node:perf_hooks': [trapped(allFunctions, hints.time, since4), undetected(others)],

  // Even `serialize` can give equal values different bytes.
  'node:v8': [trapped(/^(?!deserialize$)[a-z]/, hints.host, since4), undetected(others)],

  // The traps on the global `process` do not reach a function that was imported by name.
  'node:process': [
    trapped(processMeters, hints.time, since4),
    trapped(processQueries, hints.host, since4),
    undetected(others),
  ],

  'node:timers': [trapped(/^set/, hints.timer), pure(/^clear|^promises$/)],
  'node:timers/promises': [trapped(/^set/, hints.timer), undetected('scheduler')],

  'node:crypto': [
    trapped(randomizedCrypto, hints.randomness),
    trapped('pbkdf2 scrypt hkdf checkPrime', hints.asynchronous),
    trapped('argon2', hints.asynchronous, since4),
    trapped('encapsulate', hints.randomness, since4),
    trapped(
      'getCiphers getCurves getHashes getMacs getFips setFips setEngine secureHeapUsed',
      hints.host,
      since4,
    ),
    pure(`hash createHash createHmac createMac createCipheriv createDecipheriv createVerify verify
      createPrivateKey createPublicKey createSecretKey privateDecrypt privateEncrypt publicDecrypt
      argon2Sync checkPrimeSync hkdfSync pbkdf2Sync scryptSync decapsulate diffieHellman getCipherInfo
      parsePKCS12 timingSafeEqual constants Certificate Cipheriv Decipheriv DiffieHellman DiffieHellmanGroup
      ECDH Hash Hmac KeyObject Sign Verify X509Certificate`),

    // These lead to the global `crypto`, and its traps.
    undetected('webcrypto subtle getRandomValues fips'),
  ],

  // The compressed bytes depend on the version of zlib, but decompressing them gives the same data.
  'node:zlib': [trapped(/^(?!create|crc32)[a-z]\w*(?<!Sync)$/, hints.asynchronous), undetected(others)],

  'node:util': [
    trapped('debounce throttle', hints.timer, since4),
    trapped('getCallSites', hints.host, since4),
    pure(`debug debuglog deprecate diff inherits isArray isDeepStrictEqual isPartialDeepStrictEqual parseEnv
      stripVTControlCharacters toUSVString types setTraceSigInt transferableAbortController
      transferableAbortSignal MIMEParams MIMEType TextDecoder TextEncoder`),

    // Their results depend on the platform, the process or the version, or arrive later.
    undetected(`format formatWithOptions inspect styleText parseArgs convertProcessSignalToExitCode
      getSystemErrorMap getSystemErrorMessage getSystemErrorName aborted callbackify promisify
      markPromiseAsHandled`),
  ],

  // The methods of objects that may exist before the machine runs, such as an open socket.
  'node:net.Socket.prototype': [trapped(/^connect$/, hints.io), undetected(others)],
  'node:net.Server.prototype': [trapped(/^listen$/, hints.io), undetected(others)],
  'node:dgram.Socket.prototype': [trapped(/^(bind|connect|send)$/, hints.io), undetected(others)],
  'node:stream.Writable.prototype': [trapped(/^(write|end)$/, hints.io), undetected(others)],
  'node:stream.Duplex.prototype': [trapped(/^(write|end)$/, hints.io), undetected(others)],
  'node:sqlite.DatabaseSync.prototype': [trapped(allMethods, hints.io, since4)],
  'node:sqlite.StatementSync.prototype': [trapped(allMethods, hints.io, since4)],
  'node:crypto.ECDH.prototype': [trapped('generateKeys', hints.randomness, since4), undetected(others)],
  'node:crypto.DiffieHellman.prototype': [
    trapped('generateKeys', hints.randomness, since4),
    undetected(others),
  ],
  'node:crypto.Sign.prototype': [trapped('sign', hints.randomness, since4), undetected(others)],

  // These deliver their results later, like promises.
  'node:stream': 'undetected',
  'node:stream/consumers': 'undetected',
  'node:stream/promises': 'undetected',
  'node:stream/web': 'undetected',

  // Libraries use these for their own purposes, also in the middle of a pure function. A new context of `vm`
  // has its own globals, without traps or substitutes.
  'node:async_hooks': 'undetected',
  'node:buffer': 'undetected',
  'node:constants': 'undetected',
  'node:diagnostics_channel': 'undetected',
  'node:module': 'undetected',
  'node:vm': 'undetected',

  // A trap would have to load these, which prints a warning, changes the process or can fail.
  'node:domain': 'undetected',
  'node:ffi': 'undetected',
  'node:inspector': 'undetected',
  'node:inspector/promises': 'undetected',
  'node:repl': 'undetected',
  'node:sys': 'undetected',
  'node:test': 'undetected',
  'node:test/reporters': 'undetected',
  'node:trace_events': 'undetected',
  'node:wasi': 'undetected',
  'node:_tls_common': 'undetected',
  'node:_tls_wrap': 'undetected',

  // The private parts of `http`, whose I/O goes through the trapped sockets.
  'node:_http_agent': 'undetected',
  'node:_http_client': 'undetected',
  'node:_http_common': 'undetected',
  'node:_http_incoming': 'undetected',
  'node:_http_outgoing': 'undetected',
  'node:_http_server': 'undetected',
}

export const builtIns: Readonly<Record<string, Row>> = { ...globals, ...modules }

/** One member that the guard must trap. */
export interface TrappedMember extends TrapRule {
  /** The object that defines the member, which may be a prototype of the row's object. */
  readonly owner: object

  readonly name: string

  /** Stands for the member in errors, such as `fs.promises.readFile` or `date.getHours`. */
  readonly label: string
}

/** Lists the members that this Node.js has, and that need a temporary trap or a permanent one. */
export function listTrappedMembers(kind: 'temporary' | 'permanent'): TrappedMember[] {
  return Object.entries(builtIns).flatMap(([path, row]) => {
    if (typeof row === 'string') return []

    return row.flatMap(({ names, trap }) => {
      if (trap === undefined) return []

      const isPermanent = trap.isPermanent || Object.hasOwn(modules, path)
      return isPermanent === (kind === 'permanent') ? resolveMembers(path, names, trap) : []
    })
  })
}

function resolveMembers(path: string, names: Names, trap: TrapRule): TrappedMember[] {
  const object = findBuiltIn(path)
  if (object === undefined) return []

  return listNames(object, names).flatMap((name) => {
    const owner = findOwner(object, name)
    return owner === null ? [] : [{ ...trap, owner, name, label: formatLabel(path, name) }]
  })
}

/** Returns the object of a row, and loads its module. Returns `undefined` if this Node.js lacks it. */
export function findBuiltIn(path: string): object | undefined {
  const [root = '', ...names] = path.split('.')

  let object = root.startsWith('node:') ? process.getBuiltinModule(root) : Reflect.get(globalThis, root)
  for (const name of names) object = object?.[name]
  return object
}

/** Returns the object in the prototype chain that defines a property. */
export function findOwner(object: object, name: string): object | null {
  let owner: object | null = object
  while (owner !== null && !Object.hasOwn(owner, name)) {
    owner = Object.getPrototypeOf(owner)
  }
  return owner
}

function formatLabel(path: string, name: string): string {
  if (path === 'globalThis') return name
  if (path.startsWith('Temporal.')) return `${path.replace('.prototype', '')}.${name}`

  const [, className] = /(\w+)\.prototype$/.exec(path) ?? []
  const objectName = className?.toLowerCase() ?? path.replace('node:', '').replace('/', '.')
  return `${objectName}.${name}`
}
