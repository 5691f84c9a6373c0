// Lets unmodified code run in a simulation by replacing Node.js's timers, clocks, random numbers and TCP.
//
// The replacements are never uninstalled, because the determinism guard, which keeps state machines from
// calling such functions, wraps some of them permanently. Instead, each replacement falls back to the
// original when no simulation is running.

import crypto from 'node:crypto'
import type { Abortable } from 'node:events'
import http from 'node:http'
import { type LoadHookSync, Module, registerHooks, syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import os from 'node:os'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { createTemporalNow, trapModules } from '@quorate/core/internal/simulation'
import { isWorker } from '../../simulate/workers.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { EventLoop } from './event-loop.ts'
import type { Tcp } from './tcp.ts'
import { startImmediate, startInterval, startTimeout, Timer, waitForTimer } from './timers.ts'

/** The parts of a simulation that the replacements use. */
export interface World {
  readonly loop: EventLoop
  readonly tcp: Tcp
  readonly random: Random
}

// biome-ignore lint/suspicious/noExplicitAny: the replaced functions have all kinds of parameters.
type AnyFunction = (...args: any[]) => any

const fakeRssBytes = 128 * 2 ** 20
const nsPerMs = 1e6
const nsPerSecond = 1e9
const uuidTemplate = 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'

/** `null` while no simulation is running. */
let activeWorld: World | null = null

let isInstalled = false

/**
 * Redirects the globals to `world` until the result is disposed.
 *
 * @throws {Error} if another simulation is running in this process
 */
export function replaceGlobals(world: World): Disposable {
  if (activeWorld !== null) {
    throw new Error('A process can run only one simulation at a time. Await the previous one')
  }

  if (!isInstalled) install()
  // The guard's traps must go on top, because the replacements never call what they wrap during a simulation.
  if (isWorker()) trapModules()
  isInstalled = true

  const hooks = registerHooks({
    load: loadOutside<LoadHookSync>((url, context, nextLoad) => nextLoad(url, context)),
  })
  activeWorld = world
  return {
    [Symbol.dispose]() {
      hooks.deregister()
      activeWorld = null
    },
  }
}

function install(): void {
  replaceCallbackTimers()
  replacePromiseTimers()
  replaceClocks()
  replaceTemporalNow()
  replaceAtomicsWait()
  replaceRandomness()
  replaceSubtleCrypto()
  replaceNetwork()
  Module.prototype.require = loadOutside(Module.prototype.require)

  // Every node reports its memory use once a second, and the real call is slow.
  replace([process.memoryUsage], 'rss', () => fakeRssBytes)

  syncBuiltinESMExports()
}

/**
 * Replaces the method `name` on each of `targets`.
 *
 * @param fake called instead during a simulation, with the world followed by the original arguments
 */
function replace(
  targets: readonly object[],
  name: string,
  fake: (world: World, ...args: never[]) => unknown,
): void {
  for (const target of targets) {
    const replacement = new Proxy(Reflect.get(target, name) as AnyFunction, {
      apply(original, thisArg, args) {
        if (activeWorld === null) return Reflect.apply(original, thisArg, args)
        return fake(activeWorld, ...(args as never[]))
      },
    })

    Object.defineProperty(target, name, { value: replacement, writable: true, configurable: true })
  }
}

/**
 * Returns a loader of modules that sees the real globals. Otherwise, a seed's run would depend on what is
 * already loaded or compiled: tsx uses up random numbers whenever it adds a file to its cache. For
 * `require`, this includes the module's top-level code, as if it had run before the simulation.
 */
function loadOutside<Load extends AnyFunction>(load: Load): Load {
  return new Proxy(load, {
    apply(original, thisArg, args) {
      const world = activeWorld
      activeWorld = null
      try {
        return Reflect.apply(original, thisArg, args)
      } finally {
        activeWorld = world
      }
    },
  })
}

function replaceCallbackTimers(): void {
  const targets = [globalThis, timers]

  replace(targets, 'setTimeout', ({ loop }, fire: AnyFunction, ms?: number, ...args: unknown[]) =>
    startTimeout(loop.current, () => fire(...args), ms),
  )
  replace(targets, 'setImmediate', ({ loop }, fire: AnyFunction, ...args: unknown[]) =>
    startImmediate(loop.current, () => fire(...args)),
  )
  replace(targets, 'setInterval', ({ loop }, fire: AnyFunction, ms?: number, ...args: unknown[]) =>
    startInterval(loop.current, () => fire(...args), ms),
  )

  // Real timers can still be cleared during a simulation.
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'] as const) {
    const clearReal: AnyFunction = timers[name]
    replace(targets, name, (_, timer: unknown) => (timer instanceof Timer ? timer.close() : clearReal(timer)))
  }
}

function replacePromiseTimers(): void {
  replace([timerPromises], 'setTimeout', ({ loop }, ms: number, value: unknown, options?: Abortable) =>
    waitForTimer((fire) => startTimeout(loop.current, fire, ms), value, options?.signal),
  )
  replace([timerPromises], 'setImmediate', ({ loop }, value: unknown, options?: Abortable) =>
    waitForTimer((fire) => startImmediate(loop.current, fire), value, options?.signal),
  )

  replace([AbortSignal], 'timeout', ({ loop }, ms: number) => {
    const controller = new AbortController()
    const abort = (): void =>
      controller.abort(new DOMException('The operation has timed out', 'TimeoutError'))

    startTimeout(loop.current, abort, ms)
    return controller.signal
  })
}

function replaceClocks(): void {
  replace([Object.getPrototypeOf(performance)], 'now', ({ loop }) => loop.current.monotonicMs())
  replace([process.hrtime], 'bigint', readMonotonicNs)
  replace([process], 'hrtime', (world, [startSeconds, startNs]: readonly [number, number] = [0, 0]) => {
    const elapsedNs = Number(readMonotonicNs(world)) - startSeconds * nsPerSecond - startNs
    return [Math.floor(elapsedNs / nsPerSecond), elapsedNs % nsPerSecond]
  })

  replace([os], 'uptime', ({ loop }) => loop.current.uptimeMs() / 1000)

  replace([Date], 'now', ({ loop }) => loop.current.wallMs())
  globalThis.Date = new Proxy(Date, {
    construct(original, args, newTarget) {
      if (activeWorld === null || args.length > 0) return Reflect.construct(original, args, newTarget)
      return Reflect.construct(original, [activeWorld.loop.current.wallMs()], newTarget)
    },
    apply: () => new Date().toString(),
  })
  Date.prototype.constructor = Date
}

function replaceTemporalNow(): void {
  // Node.js can be built without Temporal.
  if (typeof Temporal === 'undefined') return

  for (const name of [
    'instant',
    'zonedDateTimeISO',
    'plainDateTimeISO',
    'plainDateISO',
    'plainTimeISO',
  ] as const) {
    replace([Temporal.Now], name, ({ loop }, timeZone?: string) =>
      createTemporalNow(() => loop.current.wallMs(), Temporal.Now.timeZoneId)[name](timeZone),
    )
  }
}

/**
 * A wait with a timeout imitates a computation that blocks the process. Without one, only another thread can
 * end it, so it must be real.
 */
function replaceAtomicsWait(): void {
  const waitReally = Atomics.wait

  replace([Atomics], 'wait', ({ loop }, array: Int32Array, index: number, value: number, ms: number) => {
    if (!Number.isFinite(ms)) return waitReally(array, index, value, ms)

    loop.spend(ms)
    return 'timed-out'
  })
}

function readMonotonicNs({ loop }: World): bigint {
  return BigInt(Math.floor(loop.current.monotonicMs() * nsPerMs))
}

function replaceRandomness(): void {
  const webCrypto = Object.getPrototypeOf(globalThis.crypto)

  replace([Math], 'random', ({ random }) => random.bits32() / 2 ** 32)
  replace([crypto], 'randomBytes', (world, size: number) => fillRandomly(world, Buffer.alloc(size)))
  replace([crypto], 'randomFillSync', fillRandomly)
  replace([webCrypto], 'getRandomValues', fillRandomly)
  replace([crypto], 'randomInt', ({ random }, minOrMax: number, max?: number) =>
    max === undefined ? random.below(minOrMax) : minOrMax + random.below(max - minOrMax),
  )
  replace([crypto, webCrypto], 'randomUUID', ({ random }) =>
    uuidTemplate.replaceAll('x', () => random.below(16).toString(16)),
  )
}

function fillRandomly(
  { random }: World,
  view: ArrayBufferView,
  offset = 0,
  size = view.byteLength - offset,
): ArrayBufferView {
  const bytes = new Uint8Array(view.buffer, view.byteOffset + offset, size)
  for (let index = 0; index < size; index++) bytes[index] = random.below(256)

  return view
}

/** JWT libraries use `crypto.subtle`. Its work runs on other threads, so the simulation must wait for it. */
function replaceSubtleCrypto(): void {
  const { subtle } = globalThis.crypto
  const prototype = Object.getPrototypeOf(subtle)

  for (const name of Object.keys(prototype)) {
    const original: AnyFunction = prototype[name]
    replace([prototype], name, ({ loop }, ...args) => loop.awaitOutside(original.apply(subtle, args)))
  }
}

function replaceNetwork(): void {
  replace([net], 'createServer', ({ tcp }, ...args: Parameters<Tcp['createServer']>) =>
    tcp.createServer(...args),
  )
  replace([http], 'createServer', (_, ...args: ConstructorParameters<typeof http.Server>) =>
    new http.Server(...args).on('listening', stopConnectionChecks),
  )

  replace([net], 'connect', connect)
  replace([net, http.Agent.prototype], 'createConnection', connect)
}

/** An HTTP server checks for slow requests on a real timer, which would disturb the run and retain it. */
function stopConnectionChecks(this: http.Server): void {
  for (const key of Object.getOwnPropertySymbols(this)) {
    if (key.description === 'http.server.connectionsCheckingInterval') Reflect.get(this, key)?.close()
  }
}

function connect({ tcp }: World, portOrOptions: number | { readonly port: number | string }): unknown {
  const port = typeof portOrOptions === 'object' ? portOrOptions.port : portOrOptions
  return tcp.connect(Number(port))
}
