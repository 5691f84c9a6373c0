// Every function of libcmap, called on a real daemon through the `CmapConnection` class, which does not
// reconnect. cmap-tracking.long.test.ts tests the functions that report changes.

import { mkdirSync, writeFileSync } from 'node:fs'
import type { CmapKey, CmapType, CmapValue } from '@quorate/cmap-config'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, needsRoot } from '../support/cluster-test.ts'
import { type CmapProgram, codeOf, startCmap } from '../support/programs/cmap-client.ts'
import { failureOf } from '../support/programs/cpg-client.ts'

const test = clusterTest('libcmap', needsRoot)

let cluster: CorosyncCluster
let client: CmapProgram

/** Calls an operation on the client's main connection, which is named 'c'. */
const call = <T>(operation: string, ...args: unknown[]): Promise<T> => client.call<T>(operation, 'c', ...args)
const find = (key: string): Promise<CmapValue> => call('find', key)

/** Returns what corosync-cmapctl prints. */
async function cmapctl(...args: string[]): Promise<string> {
  return (await cluster.node(1).exec('corosync-cmapctl', args)).stdout.trim()
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 2, daemons: [] })
  client = await startCmap(cluster.node(1))
})

test('without a daemon, opening fails with CS_ERR_LIBRARY', async () => {
  is(await codeOf(call('open')), 'CS_ERR_LIBRARY')
})

test('cmap_initialize and cmap_fd_get return a handle and its descriptor', async () => {
  await Promise.all(cluster.nodes.map((node) => node.daemon.start()))
  await call('open')

  // Descriptors 0 to 2 are the standard streams.
  ok((await call<number>('property', 'fd')) > 2)
  is(await call('property', 'open'), true)
})

test('cmap_context_set and cmap_context_get keep all 64 bits', async () => {
  is(await call('property', 'context'), 0n)

  await call('setContext', 2n ** 64n - 1n)
  is(await call('property', 'context'), 2n ** 64n - 1n)
})

test('all bindings reject arguments of the wrong type, and say what they expect', async () => {
  const sweep = [...process.execArgv, 'test/support/programs/wrong-types.ts']

  const { stdout, stderr, code } = await cluster.node(1).exec(process.execPath, sweep)

  // The script must have made at least 100 calls, and printed nothing else.
  match(stdout, /^\d{3,} calls\n$/, stdout + stderr)
  is(code, 0)
})

test('cmap_track_add rejects flags that select no event', async () => {
  for (const flags of [[], ['PREFIX'], ['add']]) {
    is(await codeOf(call('track', 't', 'some.key', flags)), 'CS_ERR_INVALID_PARAM')
  }
})

const floatMax = (2 - 2 ** -23) * 2 ** 127

/** Formats a number as C does with `%f`. */
const formatFloat = (value: number): string => `${BigInt(value)}.000000`

/** The lengths of strings include the terminating NUL. */
const samples: readonly [CmapType, unknown, bytes: number, cmapctlOutput: string][] = [
  ['int8', -128, 1, '(i8) = -128'],
  ['int8', 127, 1, '(i8) = 127'],
  ['uint8', 0, 1, '(u8) = 0'],
  ['uint8', 255, 1, '(u8) = 255'],
  ['int16', -32_768, 2, '(i16) = -32768'],
  ['int16', 32_767, 2, '(i16) = 32767'],
  ['uint16', 0, 2, '(u16) = 0'],
  ['uint16', 65_535, 2, '(u16) = 65535'],
  ['int32', -(2 ** 31), 4, '(i32) = -2147483648'],
  ['int32', 2 ** 31 - 1, 4, '(i32) = 2147483647'],
  ['uint32', 0, 4, '(u32) = 0'],
  ['uint32', 2 ** 32 - 1, 4, '(u32) = 4294967295'],
  ['int64', -(2n ** 63n), 8, '(i64) = -9223372036854775808'],
  ['int64', 2n ** 63n - 1n, 8, '(i64) = 9223372036854775807'],
  ['uint64', 0n, 8, '(u64) = 0'],
  ['uint64', 2n ** 64n - 1n, 8, '(u64) = 18446744073709551615'],
  ['float', 1.5, 4, '(flt) = 1.500000'],
  ['float', floatMax, 4, `(flt) = ${formatFloat(floatMax)}`],
  ['float', -floatMax, 4, `(flt) = ${formatFloat(-floatMax)}`],
  ['double', -0.125, 8, '(dbl) = -0.125000'],
  ['double', Number.MAX_VALUE, 8, `(dbl) = ${formatFloat(Number.MAX_VALUE)}`],
  ['double', -Number.MAX_VALUE, 8, `(dbl) = ${formatFloat(-Number.MAX_VALUE)}`],
  ['double', Number.MIN_VALUE, 8, '(dbl) = 0.000000'],
  ['double', Number.NEGATIVE_INFINITY, 8, '(dbl) = -inf'],
  ['string', 'twelve bytes', 13, '(str) = twelve bytes'],
  ['string', '', 1, '(str) ='],
  ['binary', new Uint8Array([0, 1, 255]), 3, '(bin)'],
  ['binary', new Uint8Array(0), 0, '(bin)'],
]

for (const [type, value, length, cmapctlOutput] of samples) {
  const name = type === 'binary' ? `value of ${length} bytes` : JSON.stringify(String(value))

  test(`cmap_set stores the ${type} ${name}, and cmap_get and corosync-cmapctl return it`, async () => {
    const key = `test.${type}`

    await call('set', key, type, value)

    equal(await find(key), { type, value, length })
    equal(await call('get', key, type), value)
    match(await cmapctl('-g', key), `${key} ${cmapctlOutput}`)
  })
}

test('a value that does not fit its type is rejected before it is sent', async () => {
  const error = await failureOf(call('set', 'test.uint8', 'uint8', 256))

  equal([error.name, error.message.includes('uint8 cannot hold 256')], ['RangeError', true])
  // The key still has the value of the last uint8 sample.
  is(await call('get', 'test.uint8', 'uint8'), 255)
})

for (const [type, longest, tooLong] of [
  ['binary', new Uint8Array(16_384).fill(7), new Uint8Array(16_385)],
  ['string', 'x'.repeat(16_384), 'x'.repeat(16_385)],
] as const) {
  test(`a ${type} can have 16,384 bytes, and a longer one fails with CS_ERR_INVALID_PARAM`, async () => {
    await call('set', 'test.longest', type, longest)

    equal(await call('get', 'test.longest', type), longest)
    is(await codeOf(call('set', 'test.longest', type, tooLong)), 'CS_ERR_INVALID_PARAM')
    equal(await call('get', 'test.longest', type), longest)
  })
}

test('every operation on a missing key fails with CS_ERR_NOT_EXIST, and the error names the key', async () => {
  for (const operation of ['find', 'delete', 'increment', 'decrement']) {
    const error = await failureOf(call(operation, 'test.absent'))
    equal([error.code, error.message.includes('"test.absent"')], ['CS_ERR_NOT_EXIST', true])
  }
})

test('changing a read-only key fails with CS_ERR_ACCESS', async () => {
  is(await codeOf(call('set', 'nodelist.node.0.nodeid', 'uint32', 9)), 'CS_ERR_ACCESS')
  is(await codeOf(call('delete', 'nodelist.node.0.nodeid')), 'CS_ERR_ACCESS')
  is(await codeOf(call('increment', 'runtime.config.totem.token')), 'CS_ERR_ACCESS')
  is(await codeOf(call('set', 'system.sched_rr', 'string', 'no')), 'CS_ERR_ACCESS')
})

test('reading a key as another type, or incrementing a string, fails with CS_ERR_INVALID_PARAM', async () => {
  await call('set', 'test.text', 'string', '5')

  is(await codeOf(call('get', 'test.text', 'uint32')), 'CS_ERR_INVALID_PARAM')
  is(await codeOf(call('increment', 'test.text')), 'CS_ERR_INVALID_PARAM')
})

test('every invalid key name fails with CS_ERR_NAME_TOO_LONG, even one that is too short', async () => {
  for (const key of ['ab', 'a b', 'ä.b', 'k'.repeat(256)]) {
    is(await codeOf(call('set', key, 'uint8', 1)), 'CS_ERR_NAME_TOO_LONG')
  }

  for (const key of ['a-Z', 'quorate.a:b/c-d_e.limits.x0', 'k'.repeat(255)]) {
    await call('set', key, 'uint8', 1)
    is(await call('get', key, 'uint8'), 1)
  }
})

test('closing a connection frees its descriptors, even after a key name that was too long', async () => {
  const before = await call('descriptors')

  await client.call('open', 'long')
  is(await codeOf(client.call('keys', 'long', 'k'.repeat(256))), 'CS_ERR_NAME_TOO_LONG')
  is(await codeOf(client.call('track', 'long', 't', 'k'.repeat(256), ['ADD'])), 'CS_ERR_NAME_TOO_LONG')

  await client.call('close', 'long')
  is(await call('descriptors'), before)
})

test('cmap_inc and cmap_dec wrap around at the limits of the type', async () => {
  await call('set', 'test.number', 'int8', 126)
  await call('increment', 'test.number')
  is(await call('get', 'test.number', 'int8'), 127)

  await call('increment', 'test.number')
  is(await call('get', 'test.number', 'int8'), -128)

  await call('decrement', 'test.number')
  is(await call('get', 'test.number', 'int8'), 127)
})

test('cmap_delete deletes a key', async () => {
  await call('set', 'test.gone', 'uint8', 1)
  await call('delete', 'test.gone')

  is(await codeOf(find('test.gone')), 'CS_ERR_NOT_EXIST')
})

test('cmap_iter_* lists the type and length of all keys, or of those with a prefix', async () => {
  await call('set', 'iterate.b', 'string', 'abc')
  await call('set', 'iterate.a', 'uint16', 1)
  await call('set', 'iterated', 'uint8', 1)

  equal(await call('keys', 'iterate.'), [
    { key: 'iterate.a', type: 'uint16', length: 2 },
    { key: 'iterate.b', type: 'string', length: 4 },
  ])
  equal(await call('keys', 'nothing.'), [])

  const everything = await call<CmapKey[]>('keys')
  const lines = (await cmapctl()).split('\n').filter((line) => / \(\w+\)/.test(line))
  equal(
    everything.map(({ key }) => key).filter((key) => !key.startsWith('runtime.')),
    lines.map((line) => line.split(' ')[0] ?? '').filter((key) => !key.startsWith('runtime.')),
  )
})

test('cmap_get and cmap_iter_* return the same values, keys and errors on another thread', async () => {
  equal(await call('keysOnThread', 'iterate.'), ['iterate.a', 'iterate.b'])
  equal(await call('keysOnThread', 'nothing.'), [])
  is(await call('getOnThread', 'iterate.b', 'string'), 'abc')
  is(await codeOf(call('getOnThread', 'iterate.b', 'uint8')), 'CS_ERR_INVALID_PARAM')

  const error = await failureOf(call('getOnThread', 'test.absent', 'uint8'))
  equal([error.code, error.message.includes('"test.absent"')], ['CS_ERR_NOT_EXIST', true])
  is(await codeOf(call('keysOnThread', 'k'.repeat(256))), 'CS_ERR_NAME_TOO_LONG')
})

test('a call to a hung daemon on another thread does not block the event loop, and close aborts it', async () => {
  await client.call('open', 'hang')
  await cluster.node(1).daemon.kill('SIGSTOP')

  try {
    const response = failureOf(client.call('getOnThread', 'hang', 'iterate.b', 'string'))

    // The handle is in use by the other thread, so a synchronous call is rejected.
    is(await codeOf(client.call('get', 'hang', 'iterate.b', 'string')), 'CS_ERR_TRY_AGAIN')

    await client.call('close', 'hang')
    is((await response).code, 'CS_ERR_LIBRARY')
  } finally {
    await cluster.node(1).daemon.kill('SIGCONT')
  }
})

test('a key that is set on one node does not appear on another', async () => {
  const other = await startCmap(cluster.node(2))

  await other.call('open', 'c')

  is(await codeOf(other.call('find', 'c', 'iterate.a')), 'CS_ERR_NOT_EXIST')
})

test('cmap_initialize_map: the stats map can be read and iterated, but not written', async () => {
  await client.call('open', 'stats', { map: 'stats' })
  const keys = await client.call<CmapKey[]>('keys', 'stats', 'stats.ipcs.')

  ok(keys.some(({ key, type }) => key === 'stats.ipcs.global.active' && type === 'uint64'))
  ok((await client.call<bigint>('get', 'stats', 'stats.ipcs.global.active', 'uint64')) > 0n)
  is(await codeOf(client.call('set', 'stats', 'stats.ipcs.global.active', 'uint64', 1)), 'CS_ERR_ACCESS')
  is(await codeOf(client.call('delete', 'stats', 'stats.clear.all')), 'CS_ERR_NOT_SUPPORTED')
})

test('a user without access gets CS_ERR_ACCESS until a file in uidgid.d and a reload admit the user', async () => {
  const node = cluster.node(1)
  const guest = await startCmap(cluster.node(1))

  await guest.call('becomeNobody')
  is(await codeOf(guest.call('open', 'c')), 'CS_ERR_ACCESS')

  mkdirSync(node.path('/etc/corosync/uidgid.d'), { recursive: true })
  writeFileSync(node.path('/etc/corosync/uidgid.d/test'), 'uidgid {\n  uid: nobody\n}\n')
  await node.reload()
  await guest.call('open', 'c')
  is(await guest.call('get', 'c', 'iterate.a', 'uint16'), 1)

  await guest.kill()
})

test('after cmap_finalize, every call fails', async () => {
  // Closing twice is harmless.
  await client.call('close', 'stats')
  await client.call('close', 'stats')

  is(await codeOf(client.call('keys', 'stats')), 'CLOSED')
})

test('if the daemon dies, there is one `down` event, and calls fail with CLOSED', async () => {
  await cluster.node(1).daemon.kill('SIGKILL')
  await client.waitFor('the event down', (events) => events.some((event) => event.type === 'down'))

  is(await call('property', 'open'), false)
  is(await codeOf(find('test.int8')), 'CLOSED')
  equal(
    client.events.map(({ type }) => type),
    ['down'],
  )
})

test.after(() => cluster?.close())

test.run()
