// Needs its own process: the guard wraps globals permanently, and these tests replace some of them.

import childProcess from 'node:child_process'
import nodeCrypto, { randomBytes } from 'node:crypto'
import dgram from 'node:dgram'
import dns from 'node:dns'
import fs, { readFileSync } from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import os, { hostname } from 'node:os'
import { Duplex, Writable } from 'node:stream'
import timers from 'node:timers'
import timersPromises from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import zlib from 'node:zlib'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { QuorateError } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import { commands, errorOf, incarnation, process as member, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { runGuarded, trapModules } from './guard.ts'

trapModules()

const own = incarnation(1)

const forbiddenGlobals: readonly (readonly [() => unknown, RegExp])[] = [
  [() => Date.now(), /Date\.now in a reducer .* use ctx\.now/],
  [() => new Date(), /new Date\(\) in a reducer .* use ctx\.now/],
  [() => (Date as unknown as () => string)(), /Date\(\) in a reducer/],
  [() => performance.now(), /performance\.now .* use ctx\.now/],
  [() => process.hrtime.bigint(), /process\.hrtime\.bigint/],
  [() => Math.random(), /Math\.random .* use ctx\.random\(\) or ctx\.id\(\)/],
  [() => crypto.randomUUID(), /crypto\.randomUUID .* ctx\.id\(\)/],
  [() => setTimeout(() => {}, 1), /setTimeout .* use ctx\.schedule/],
  [() => setImmediate(() => {}), /setImmediate/],
  [() => queueMicrotask(() => {}), /queueMicrotask/],
  [() => process.nextTick(() => {}), /process\.nextTick/],
  [() => fetch('http://127.0.0.1:1/'), /fetch .* do it before submit/],
  [() => AbortSignal.timeout(1), /AbortSignal\.timeout .* use ctx\.schedule/],
  [() => process.memoryUsage(), /process\.memoryUsage/],
  [() => new Date(2020, 1), /new Date\(year, month, …\) .*time zone\. .* Date\.UTC/],
  [() => new Date(5).getHours(), /date\.getHours .*time zone\. .* UTC/],
  [() => new Date(5).getMinutes(), /date\.getMinutes /],
  [() => new Date(5).setHours(1), /date\.setHours /],
  [() => new Date(5).getTimezoneOffset(), /date\.getTimezoneOffset /],
  [() => new Date(5).toDateString(), /date\.toDateString /],
  [() => new Date(5).toTimeString(), /date\.toTimeString /],
  [() => new Date('2020-01-01T00:00'), /new Date\('2020-01-01T00:00'\) .*End the string with Z/],
  [() => Date.parse('1 Jan 2020 10:00'), /Date\.parse\('1 Jan 2020 10:00'\) .*End the string with Z/],
  [() => `${new Date(5)}`, /date\.toString .*toISOString/],
  [() => new Date(5).toLocaleString(), /date\.toLocaleString .*locale/],
  [() => ['b', 'a'].sort((a, b) => a.localeCompare(b)), /string\.localeCompare .* Compare with < and >/],
  [() => 'i'.toLocaleUpperCase(), /string\.toLocaleUpperCase .*locale/],
  [() => 5n.toLocaleString(), /bigint\.toLocaleString .*locale/],
  [() => [1.5].toLocaleString(), /number\.toLocaleString .*locale/],
  [() => new Intl.PluralRules(), /Intl\.PluralRules .*locale/],
  [() => new Intl.Segmenter(), /Intl\.Segmenter .*locale/],
  [() => performance.mark('x'), /performance\.mark .* use ctx\.now/],
  [() => performance.timeOrigin, /performance\.timeOrigin .* use ctx\.now/],
  [() => process.pid, /process\.pid .* ctx\.origin/],
  [() => process.stdout.write('x'), /process\.stdout .* console/],
  [() => new Intl.DateTimeFormat(), /Intl\.DateTimeFormat .*locale/],
]

test('the clock, the time zone and the locale are forbidden in Temporal, too', () => {
  const instant = Temporal.Instant.fromEpochMilliseconds(5)

  const calls: readonly (readonly [() => unknown, RegExp])[] = [
    [() => Temporal.Now.instant(), /Temporal\.Now\.instant .* use ctx\.now/],
    [() => Temporal.Now.timeZoneId(), /Temporal\.Now\.timeZoneId /],
    [() => instant.toLocaleString(), /Temporal\.Instant\.toLocaleString .*locale/],
  ]

  for (const [call, message] of calls) assert.match(errorOf(() => runGuarded(call)).message, message)
  assert.is(
    runGuarded(() => `${instant}`),
    '1970-01-01T00:00:00.005Z',
  )
})

test('forbidden calls throw, and the error names the call and what to use instead', () => {
  for (const [call, message] of forbiddenGlobals) {
    const error = errorOf(() => runGuarded(call))
    assert.is(error.code, 'Nondeterministic')
    assert.match(error.message, message)
  }
})

test('a function still fails if it catches the error from a forbidden call', () => {
  const swallow = () => {
    try {
      Math.random()
    } catch {
      return 0
    }
    return 1
  }

  assert.match(errorOf(() => runGuarded(swallow)).message, /Math\.random/)

  const replace = () => {
    try {
      Math.random()
    } catch {
      throw new Error('another error')
    }
  }

  assert.match(errorOf(() => runGuarded(replace)).message, /Math\.random/)
})

test('a machine can create a date from an explicit timestamp', () => {
  const date = runGuarded(() => new Date(5))

  assert.ok(date instanceof Date && date.getTime() === 5)
  assert.is(
    runGuarded(() => new Date(5) instanceof Date && Date.UTC(1970, 0) === 0),
    true,
  )
  // Libraries that compare values recognize a Date by its constructor.
  assert.ok(runGuarded(() => new Date(5).constructor === Date))
})

test('a machine can read and format dates in UTC', () => {
  const formatDates = () =>
    `${new Date(5).toISOString()} ${new Date(5).getUTCHours()} ${JSON.stringify(new Date(5))}`
  assert.is(runGuarded(formatDates), '1970-01-01T00:00:00.005Z 0 "1970-01-01T00:00:00.005Z"')
})

test('a machine can parse dates that do not depend on the local time zone', () => {
  const dateStrings = [
    '2020',
    '2020-02',
    '2020-02-03',
    '+012020-02-03',
    '2020-02-03T04:05Z',
    '2020-02-03T04:05:06.007+08:00',
    'Mon, 03 Feb 2020 04:05:06 GMT',
    '3 Feb 2020 04:05 PST',
    'Mon Feb 03 2020 04:05:06 GMT+0100 (CET)',
    'none',
  ]

  const parsed = dateStrings.map((text) => Date.parse(text))
  const guarded = runGuarded(() =>
    dateStrings.flatMap((text) => [Date.parse(text), new Date(text).getTime()]),
  )

  assert.equal(
    guarded,
    parsed.flatMap((timeMs) => [timeMs, timeMs]),
  )

  // These strings would be parsed as local time.
  for (const text of [
    '2020-02-03T04:05',
    '2020-02-03 04:05',
    '02-03-2020',
    'Feb 3, 2020',
    ' 2020',
    '2020 ',
  ]) {
    assert.throws(() => runGuarded(() => new Date(text)), /new Date\('.*time zone/)
  }
})

test('warnings that Node.js emits are not forbidden', () => {
  const { emitWarning } = process
  process.emitWarning = () => process.nextTick(() => {})

  try {
    runGuarded(() => process.emitWarning('deprecated'))
  } finally {
    process.emitWarning = emitWarning
  }
})

test('errors that a machine creates have a stack', () => {
  assert.match(String(runGuarded(() => new Error('here').stack)), /guard\.test\.ts/)
})

test('a machine can use the console, and the guard is on again afterwards', () => {
  const { nextTick } = process
  const written: unknown[] = []
  const log = console.log

  // Like a real console that writes into a pipe, this one calls process.nextTick, which a machine itself must
  // not call.
  console.log = (...args: unknown[]) => nextTick(() => written.push(...args))

  try {
    const logThenDraw = () => {
      console.log('said')
      return Math.random()
    }

    assert.match(errorOf(() => runGuarded(logThenDraw)).message, /Math\.random/)

    console.log = () => process.nextTick(() => {})
    runGuarded(() => console.log('by a stream'))
  } finally {
    console.log = log
  }

  assert.is(process.nextTick, nextTick)
})

test('the guard restores all global functions after each run, even after an error', () => {
  const captureGlobals = (): unknown[] => [
    Date,
    Date.now,
    Math.random,
    setTimeout,
    fetch,
    Date.prototype.getHours,
    Intl.Collator,
    process.hrtime,
    crypto.randomUUID,
  ]

  const before = captureGlobals()

  assert.throws(() => runGuarded(() => Math.random()))
  runGuarded(() => 1)

  const after = captureGlobals()
  for (const [index, value] of before.entries()) assert.is(after[index], value)
  assert.not(Object.hasOwn(performance, 'now'))
  assert.ok(Math.random() < 1 && Date.now() > 0)
})

test('a fake setTimeout is forbidden too, and restored afterwards', () => {
  const real = globalThis.setTimeout
  const fake = (() => 0) as unknown as typeof setTimeout
  globalThis.setTimeout = fake

  try {
    assert.throws(() => runGuarded(() => setTimeout(() => {}, 1)), /setTimeout/)
    assert.is(globalThis.setTimeout, fake)
  } finally {
    globalThis.setTimeout = real
  }
})

const machine = defineMachine({
  name: 'gambler',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: {
    gamble(state) {
      state.value = Math.random()
    },
  },
})

/** True if `gamble` fails in a group with this `guard`. The replica's own `guard` is the opposite. */
function gambleFails(guard: boolean): boolean {
  const replicated = new ReplicatedState(machine, { guard: !guard })
  replicated.apply(1, view({ participants: [member(1)], guard }), own)

  const { failures } = replicated.apply(2, commands([['gamble']]), own)
  assert.is(replicated.state.value > 0, failures.length === 0)
  for (const { error } of failures) assert.is((error as QuorateError).code, 'Nondeterministic')

  return failures.length > 0
}

test("the guard follows the group's setting, not the replica's", () => {
  assert.is(gambleFails(true), true)
  assert.is(gambleFails(false), false)
})

test('the guard is on while initial() runs', () => {
  const late = defineMachine({ name: 'late', version: 1, initial: () => ({ at: Date.now() }), reducers: {} })
  assert.match(errorOf(() => new ReplicatedState(late, { guard: true })).message, /Date\.now/)
})

// Functions of Node's modules

const noop = (): void => {}
const path = fileURLToPath(import.meta.url)
const missingPath = `${path}.absent`
const server = net.createServer()
const socket = dgram.createSocket('udp4')
socket.unref()

const { privateKey: ecKey } = nodeCrypto.generateKeyPairSync('ec', { namedCurve: 'prime256v1' })

const ioHint = 'do it before submit'
const forbiddenInModules: readonly (readonly [call: () => unknown, name: string, instead: string])[] = [
  [() => timers.setTimeout(noop, 1), 'timers.setTimeout', 'ctx.schedule'],
  [() => timers.setImmediate(noop), 'timers.setImmediate', 'ctx.schedule'],
  [() => timersPromises.setTimeout(1), 'timers.promises.setTimeout', 'ctx.schedule'],
  [() => fs.readFileSync(path), 'fs.readFileSync', ioHint],
  [() => fs.mkdirSync(missingPath), 'fs.mkdirSync', ioHint],
  [() => fs.rmSync(missingPath), 'fs.rmSync', ioHint],
  [() => fs.unlinkSync(missingPath), 'fs.unlinkSync', ioHint],
  [() => fs.copyFileSync(missingPath, missingPath), 'fs.copyFileSync', ioHint],
  [() => fs.lstatSync(path), 'fs.lstatSync', ioHint],
  [() => fs.accessSync(path), 'fs.accessSync', ioHint],
  [() => fs.exists(path, noop), 'fs.exists', ioHint],
  [() => fs.opendirSync('/'), 'fs.opendirSync', ioHint],
  [() => fs.mkdtempSync(`${missingPath}/`), 'fs.mkdtempSync', ioHint],
  [() => fs.readlinkSync(path), 'fs.readlinkSync', ioHint],
  [() => fs.realpathSync(path), 'fs.realpathSync', ioHint],
  [() => fs.promises.readFile(path), 'fs.promises.readFile', ioHint],
  [() => fs.promises.access(path), 'fs.promises.access', ioHint],
  [() => fs.promises.unlink(missingPath), 'fs.promises.unlink', ioHint],
  [() => fs.promises.appendFile(`${missingPath}/x`, ''), 'fs.promises.appendFile', ioHint],
  [() => fs.promises.mkdir('/'), 'fs.promises.mkdir', ioHint],
  [() => childProcess.execSync('true'), 'child_process.execSync', ioHint],
  [() => childProcess.execFile('true'), 'child_process.execFile', ioHint],
  [() => childProcess.execFileSync('true'), 'child_process.execFileSync', ioHint],
  [() => dns.promises.lookup('127.0.0.1'), 'dns.promises.lookup', ioHint],
  [() => http.get('http://127.0.0.1:1/'), 'http.get', ioHint],
  [() => net.connect(1, '127.0.0.1'), 'net.connect', ioHint],
  [() => dgram.createSocket('udp4'), 'dgram.createSocket', ioHint],
  [() => server.listen(0, '127.0.0.1'), 'server.listen', ioHint],
  [() => socket.send('x', 1, '127.0.0.1'), 'socket.send', ioHint],
  [() => new Writable().write('x'), 'writable.write', ioHint],
  [() => new Duplex().end(), 'duplex.end', ioHint],
  [() => new Worker('0', { eval: true }), 'worker_threads.Worker', ioHint],
  [() => os.uptime(), 'os.uptime', ioHint],
  [() => zlib.gzip('x', noop), 'zlib.gzip', 'ends in Sync'],
  [() => nodeCrypto.scrypt('x', 'y', 1, noop), 'crypto.scrypt', 'ends in Sync'],
  [() => nodeCrypto.generateKeySync('hmac', { length: 64 }), 'crypto.generateKeySync', 'ctx.random()'],
  [() => nodeCrypto.randomBytes(1), 'crypto.randomBytes', 'ctx.random()'],
  [() => nodeCrypto.pseudoRandomBytes(1), 'crypto.pseudoRandomBytes', 'ctx.random()'],
  [() => nodeCrypto.sign(null, Buffer.of(1), ecKey), 'crypto.sign', 'ctx.random()'],
  [() => nodeCrypto.createSign('sha256'), 'crypto.createSign', 'ctx.random()'],
  [() => nodeCrypto.createECDH('prime256v1'), 'crypto.createECDH', 'ctx.random()'],
  [() => nodeCrypto.getDiffieHellman('modp14'), 'crypto.getDiffieHellman', 'ctx.random()'],
  [() => nodeCrypto.getRandomValues(new Uint8Array(1)), 'crypto.getRandomValues', 'ctx.random()'],
]

test('forbidden functions of Node modules throw, and the error names them', () => {
  for (const [call, name, instead] of forbiddenInModules) {
    const { code, message } = errorOf(() => runGuarded(call))

    assert.is(code, 'Nondeterministic')
    assert.ok(message.startsWith(`${name} in a reducer`), `${name}: ${message}`)
    assert.ok(message.includes(instead), message)
  }
})

test('functions that were imported by name throw, too', () => {
  assert.throws(() => runGuarded(() => readFileSync(path)), /fs\.readFileSync/)
  assert.throws(() => runGuarded(() => randomBytes(1)), /crypto\.randomBytes/)
  assert.throws(() => runGuarded(() => hostname()), /os\.hostname/)
})

test('outside of a machine, all functions work as before', async () => {
  runGuarded(() => 1)

  assert.is(readFileSync(path).length, fs.statSync(path).size)
  assert.is((await fs.promises.stat(path)).size, fs.statSync(path).size)
  assert.is(randomBytes(3).length, 3)
  // In a template string, Node.js replaces the function `os.hostname` by its result. The guard must not
  // change that.
  assert.is(`${os.hostname}`, os.hostname())
  assert.is(await timersPromises.setTimeout(1, 'late'), 'late')
  assert.ok(process.pid > 0 && performance.timeOrigin > 0 && process.stdout.writable)

  const worker = new Worker('', { eval: true })
  assert.ok(worker instanceof Worker)

  await worker.terminate()
})

test('a machine can call functions of Node modules that return the same result on every replica', () => {
  const callPureFunctions = () => [
    net.isIP('::1'),
    zlib.gunzipSync(zlib.gzipSync('x')).toString(),
    timers.clearTimeout(undefined),
  ]

  // `isIP` returns the IP version.
  assert.equal(runGuarded(callPureFunctions), [6, 'x', undefined])
  assert.is(
    runGuarded(() => nodeCrypto.createHash('sha256').update('x').digest().length),
    32,
  )
})

test('a machine can use a console that writes to a stream', () => {
  const { log } = console
  const written: unknown[] = []
  const stream = new Writable({
    write(chunk, _encoding, done) {
      written.push(String(chunk))
      done()
    },
  })

  console.log = (text: string) => stream.write(text)

  try {
    runGuarded(() => console.log('said'))
  } finally {
    console.log = log
  }

  assert.equal(written, ['said'])
})

test.after(() => {
  socket.close()
})

test('the error for reading the clock suggests the console instead of a logger', () => {
  assert.throws(() => runGuarded(() => Date.now()), /logger.*console/)
})

test.run()
