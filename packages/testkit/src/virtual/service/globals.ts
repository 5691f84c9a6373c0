// Lets unchanged code run in a simulation: replaces the timers, clocks, random numbers and TCP of Node.js.
//
// The replacements stay, because the determinism guard wraps some of them for good. Outside of a simulation,
// each calls the original.

import crypto from 'node:crypto'
import http from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { trapModules } from '@quorate/core/internal/simulation'
import { isWorker } from '../../simulate/workers.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import type { EventLoop } from './event-loop.ts'
import type { Tcp } from './tcp.ts'

export interface World {
  readonly loop: EventLoop
  readonly tcp: Tcp
  readonly random: Random
}

let world: World | null = null
let isInstalled = false

/** @throws {Error} another simulation runs in this process */
export function replaceGlobals(next: World): Disposable {
  if (world !== null) {
    throw new Error('A process can run only one simulation at a time. Await the previous one')
  }
  if (!isInstalled) install()
  // The traps must wrap the replacements, which never call the original during a simulation.
  if (isWorker()) trapModules()
  isInstalled = true
  world = next
  return {
    [Symbol.dispose]() {
      world = null
    },
  }
}

// biome-ignore lint/suspicious/noExplicitAny: the replaced functions have all kinds of parameters.
type AnyFunction = (...given: any[]) => any

/** @param fake receives the world, and then the arguments of the call */
function replace(
  holders: readonly object[],
  name: string,
  fake: (world: World, ...given: never[]) => unknown,
): void {
  for (const holder of holders) {
    const value = new Proxy(Reflect.get(holder, name) as AnyFunction, {
      apply: (real, self, given) =>
        world === null ? Reflect.apply(real, self, given) : fake(world, ...(given as never[])),
    })
    Object.defineProperty(holder, name, { value, writable: true, configurable: true })
  }
}

function install(): void {
  replaceTimers()
  replaceClocks()
  replaceRandomness()
  // Each node reports this each second, and the real call is slow.
  replace([process.memoryUsage], 'rss', () => 2 ** 27)
  replace([net], 'createServer', ({ tcp }, ...given: Parameters<Tcp['createServer']>) =>
    tcp.createServer(...given),
  )
  replace([http], 'createServer', (_, ...given: ConstructorParameters<typeof http.Server>) =>
    new http.Server(...given).on('listening', stopRealTimers),
  )
  for (const name of ['connect', 'createConnection']) replace([net], name, connect)
  replace([http.Agent.prototype], 'createConnection', connect)
  syncBuiltinESMExports()
}

/**
 * An HTTP server looks for slow requests on real time. That timer would disturb a run, and keep it in memory.
 */
function stopRealTimers(this: http.Server): void {
  for (const key of Object.getOwnPropertySymbols(this)) {
    if (key.description === 'http.server.connectionsCheckingInterval') Reflect.get(this, key)?.close()
  }
}

const connect = ({ tcp }: World, to: number | { readonly port: number | string }): unknown =>
  tcp.connect(Number(typeof to === 'object' ? to.port : to))

/** The result of `setTimeout`, `setInterval` and `setImmediate`. */
class Timer {
  #cancel: (() => void) | undefined
  readonly #start: () => () => void

  /** @param start sets the timer, and returns the function that cancels it */
  constructor(start: () => () => void) {
    this.#start = start
    this.refresh()
  }

  refresh(): this {
    this.close()
    this.#cancel = this.#start()
    return this
  }

  close(): void {
    this.#cancel?.()
  }

  // A simulated process never exits by itself.
  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

function setTimer({ loop: { current } }: World, fire: AnyFunction, ms?: number, ...given: unknown[]): Timer {
  // As in Node.js, a delay that is out of range counts as 1.
  const delayMs = Number(ms) >= 1 && Number(ms) < 2 ** 31 ? Number(ms) : 1
  return new Timer(() => current.setTimer(delayMs, () => fire(...given)))
}

const immediates = new WeakMap<VirtualProcess, (event: () => void) => void>()

function setNextTurn({ loop: { current } }: World, fire: AnyFunction, ...given: unknown[]): Timer {
  const enqueue = immediates.get(current) ?? current.openQueue()
  immediates.set(current, enqueue)
  return new Timer(() => {
    let isCancelled = false
    enqueue(() => isCancelled || fire(...given))
    return () => {
      isCancelled = true
    }
  })
}

function replaceTimers(): void {
  const holders = [globalThis, timers]
  replace(holders, 'setTimeout', setTimer)
  replace(holders, 'setImmediate', setNextTurn)
  replace(holders, 'setInterval', (now, fire: AnyFunction, ms: number, ...given: unknown[]) => {
    const timer: Timer = setTimer(now, () => timer.refresh() && fire(...given), ms)
    return timer
  })
  for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'] as const) {
    const clearReal: AnyFunction = timers[name]
    replace(holders, name, (_, timer: unknown) => (timer instanceof Timer ? timer.close() : clearReal(timer)))
  }
  replace(
    [timerPromises],
    'setTimeout',
    (now, ms: number, value: unknown, options?: { signal?: AbortSignal }) =>
      wait((fire) => setTimer(now, fire, ms), value, options?.signal),
  )
  replace([timerPromises], 'setImmediate', (now, value: unknown, options?: { signal?: AbortSignal }) =>
    wait((fire) => setNextTurn(now, fire), value, options?.signal),
  )
  replace([AbortSignal], 'timeout', (now, ms: number) => {
    const controller = new AbortController()
    setTimer(now, () => controller.abort(new DOMException('The operation has timed out', 'TimeoutError')), ms)
    return controller.signal
  })
}

function wait(start: (fire: () => void) => Timer, value: unknown, signal?: AbortSignal): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }
    const timer = start(() => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    })
    if (signal?.aborted) abort()
    else signal?.addEventListener('abort', abort)
  })
}

function replaceClocks(): void {
  const readNs = ({ loop }: World): bigint => BigInt(Math.floor(loop.current.monotonicMs() * 1e6))
  replace([Object.getPrototypeOf(performance)], 'now', ({ loop }) => loop.current.monotonicMs())
  replace([process.hrtime], 'bigint', readNs)
  replace([process], 'hrtime', (now, [seconds, ns]: readonly [number, number] = [0, 0]) => {
    const passedNs = Number(readNs(now)) - seconds * 1e9 - ns
    return [Math.floor(passedNs / 1e9), passedNs % 1e9]
  })
  replace([Date], 'now', ({ loop }) => loop.current.wallMs())
  globalThis.Date = new Proxy(Date, {
    construct: (real, given, target) =>
      Reflect.construct(
        real,
        world !== null && given.length === 0 ? [world.loop.current.wallMs()] : given,
        target,
      ),
  })
  Date.prototype.constructor = Date
  // Tests use this call to block like a computation.
  replace([Atomics], 'wait', ({ loop }, _array: unknown, _index: number, _value: number, ms: number) => {
    loop.spend(ms)
    return 'timed-out'
  })
}

function replaceRandomness(): void {
  const fill = ({ random }: World, view: ArrayBufferView, start = 0, size = view.byteLength - start) => {
    const bytes = new Uint8Array(view.buffer, view.byteOffset + start, size)
    for (let at = 0; at < size; at++) bytes[at] = random.below(256)
    return view
  }
  const webCrypto = Object.getPrototypeOf(globalThis.crypto)
  replace([Math], 'random', ({ random }) => random.bits32() / 2 ** 32)
  replace([crypto], 'randomBytes', (now, size: number) => fill(now, Buffer.alloc(size)))
  replace([crypto], 'randomFillSync', fill)
  replace([webCrypto], 'getRandomValues', fill)
  replace([crypto], 'randomInt', ({ random }, from: number, to?: number) =>
    to === undefined ? random.below(from) : from + random.below(to - from),
  )
  replace([crypto, webCrypto], 'randomUUID', ({ random }) =>
    'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () => random.below(16).toString(16)),
  )
  // Libraries for JWTs use these functions, which run on other threads.
  const { subtle } = globalThis.crypto
  const methods = Object.getPrototypeOf(subtle)
  for (const name of Object.keys(methods)) {
    const real: AnyFunction = methods[name]
    replace([methods], name, ({ loop }, ...given) => loop.awaitOutside(real.apply(subtle, given)))
  }
}
