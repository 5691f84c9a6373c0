// `Cmap` on a real daemon: the contract, values, errors, hung daemons and leaks. Reloads and restarts are in
// cmap-changes.long.test.ts.

import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { configMapContract } from '../support/config-map-contract.ts'
import { codeOf } from '../support/programs/cmap-client.ts'
import { type ConfigMapProgram, startConfigMap, waitForSets } from '../support/programs/config-map-client.ts'
import { failureOf } from '../support/programs/cpg-client.ts'

const test = clusterTest('Cmap')

let cluster: CorosyncCluster
let client: ConfigMapProgram

/** Calls an operation on the client's main map, which is named 'c'. */
const call = <T>(operation: string, ...args: unknown[]): Promise<T> => client.call<T>(operation, 'c', ...args)

interface ResourceUse {
  readonly descriptors: number
  readonly heapBytes: number
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 1, daemons: [], tokenMs: longTokenMs })
  client = await startConfigMap(cluster.node(1))
})

test('without a daemon, opening fails with CS_ERR_LIBRARY and leaves nothing behind', async () => {
  is(await codeOf(call('open')), 'CS_ERR_LIBRARY')

  const before = await client.call<ResourceUse>('held')
  for (let i = 0; i < 20; i++) is(await codeOf(call('open')), 'CS_ERR_LIBRARY')
  // A leak would cost at least one descriptor per attempt.
  ok((await client.call<ResourceUse>('held')).descriptors < before.descriptors + 20)

  // A map that failed to open must not connect later.
  await cluster.node(1).daemon.start()
  await sleep(300)
  equal(client.events, [])
})

const cases = configMapContract({ open: () => Promise.reject(new Error('This process runs no cases.')) })
for (const [index, { name }] of cases.entries()) {
  test(`contract: ${name}`, () => client.call('runContract', index))
}

test('every type is read as it was set, and corosync-cmapctl shows the same value', async () => {
  await call('open')

  for (const [type, value, cmapctlOutput] of [
    ['int8', -128, '(i8) = -128'],
    ['uint64', 2n ** 64n - 1n, '(u64) = 18446744073709551615'],
    ['double', -0.125, '(dbl) = -0.125000'],
    ['string', '', '(str) ='],
    ['binary', new Uint8Array(16_384).fill(7), '(bin)'],
  ] as const) {
    await call('set', 'test.key', type, value)
    equal(await call('get', 'test.key', type), value)
    match((await cluster.node(1).exec('corosync-cmapctl', ['-g', 'test.key'])).stdout, cmapctlOutput)
  }
})

test('a deleted key no longer exists', async () => {
  await call('set', 'test.number', 'int8', 127)
  await call('delete', 'test.number')

  is(await codeOf(call('find', 'test.number')), 'CS_ERR_NOT_EXIST')
})

test("errors carry Corosync's error code, and name the key", async () => {
  await call('set', 'test.text', 'string', '5')

  for (const [operation, args, code] of [
    ['delete', ['test.absent'], 'CS_ERR_NOT_EXIST'],
    ['set', ['nodelist.node.0.nodeid', 'uint32', 9], 'CS_ERR_ACCESS'],
    ['set', ['a b', 'uint8', 1], 'CS_ERR_NAME_TOO_LONG'],
    ['set', ['test.long', 'binary', new Uint8Array(16_385)], 'CS_ERR_INVALID_PARAM'],
    ['track', ['t', { key: 'k'.repeat(256) }], 'CS_ERR_NAME_TOO_LONG'],
  ] as const) {
    const key = operation === 'track' ? 'k'.repeat(256) : args[0]
    const error = await failureOf(call(operation, ...args))
    equal([error.code, error.message.includes(`"${key}"`)], [code, true], error.message)
  }

  is((await failureOf(call('set', 'test.key', 'uint8', 256))).name, 'RangeError')
})

test('a prefix can have a single character, although a key needs three', async () => {
  await call('track', 'short', { prefix: 'z' })
  await call('set', 'zzz', 'uint8', 1)

  equal(await waitForSets(client, 'short', 1), [['set', 'zzz: - → uint8 1']])

  await client.call('stop', 'short')
})

test('changes are reported even during back-to-back calls', async () => {
  const isReported = call<boolean>('readUntilChanged', 'test.reported')

  await client.waitFor('the first read', (events) => events.some(({ type }) => type === 'reading'))
  await cluster.node(1).exec('corosync-cmapctl', ['-s', 'test.reported', 'u8', '1'])

  is(await isReported, true)
})

test('calls wait for a hung daemon without blocking the event loop', async () => {
  await cluster.node(1).daemon.kill('SIGSTOP')
  const waiting = [
    call('find', 'totem.version'),
    call('entries', 'totem.'),
    call('set', 'test.key', 'uint8', 1),
  ]

  const outcome = Promise.race([...waiting, sleep(500).then(() => 'waits')])
  // The client can only respond while its event loop runs.
  await client.call('ready')
  is(await outcome, 'waits')

  await cluster.node(1).daemon.kill('SIGCONT')
  await Promise.all(waiting)
  is(await call('get', 'test.key', 'uint8'), 1)
})

test('close aborts calls to a hung daemon with CLOSED', async () => {
  await client.call('open', 'hung')
  await cluster.node(1).daemon.kill('SIGSTOP')

  try {
    const waiting = ['totem.version', 'totem.token'].map((key) => codeOf(client.call('find', 'hung', key)))

    await client.call('ready')
    await client.call('close', 'hung')

    equal(await Promise.all(waiting), ['CLOSED', 'CLOSED'])
  } finally {
    await cluster.node(1).daemon.kill('SIGCONT')
  }
})

test('the statistics can be read, and tracked by prefix and by key, but not written', async () => {
  await client.call('open', 'stats', { map: 'stats' })

  ok((await client.call<bigint>('get', 'stats', 'stats.ipcs.global.active', 'uint64')) > 0n)
  is(await codeOf(client.call('set', 'stats', 'stats.ipcs.global.active', 'uint64', 1)), 'CS_ERR_ACCESS')

  await client.call('track', 'stats', 'programs', { prefix: 'stats.ipcs.service' })
  await client.call('track', 'stats', 'active', { key: 'stats.ipcs.global.active' })
  await client.call('open', 'other')
  const [first] = await waitForSets(client, 'programs', 1)
  match(first?.join() ?? '', /^set,stats\.ipcs\.service\S+: - → /)

  const [active] = await waitForSets(client, 'active', 1)
  match(active?.join() ?? '', /^set,stats\.ipcs\.global\.active: uint64 \d+ → uint64 \d+$/)

  const before = (await waitForSets(client, 'programs', 1)).length
  await client.call('close', 'other')
  const gone = (await waitForSets(client, 'programs', before + 1)).at(-1)
  match(gone?.join() ?? '', /^set,stats\.ipcs\.service\S+: \S+ .* → -$/)

  await client.call('close', 'stats')
})

/** Returns how many events the daemon has sent to the client. */
async function countSentEvents(): Promise<number> {
  const { stdout } = await cluster.node(1).exec('corosync-cmapctl', ['-m', 'stats'])
  const counterPattern = new RegExp(
    `^stats\\.ipcs\\.service\\d+\\.${client.pid}\\..*\\.dispatched .* = (\\d+)$`,
    'gm',
  )
  return [...stdout.matchAll(counterPattern)].reduce((sum, [, count]) => sum + Number(count), 0)
}

test('the daemon forgets a tracking that was stopped', async () => {
  await call('trackMany', 20)
  await call('iterateMany', 20)
  await call('track', 'only', { prefix: 'cycle.' })
  const before = await countSentEvents()

  await call('set', 'cycle.key', 'uint8', 1)
  await waitForSets(client, 'only', 1)

  // A tracking that the daemon still knew would add another event.
  is(await countSentEvents(), before + 1)

  await client.call('stop', 'only')
})

test('1,000 trackings, 1,000 iterations and 50 maps leave nothing behind', async () => {
  const daemonBytes = async (): Promise<number> => {
    const { stdout } = await cluster.node(1).exec('cat', [`/proc/${cluster.node(1).daemon.pid}/statm`])
    // The second field of statm is the resident size, in pages of 4 KiB.
    return Number(stdout.split(' ')[1]) * 4096
  }
  const cycle = async (times: number): Promise<void> => {
    await call('trackMany', times)
    await call('iterateMany', times)
    await call('reopen', times / 20)
  }

  await cycle(200)
  const before = { ...(await client.call<ResourceUse>('held')), daemonBytes: await daemonBytes() }
  await cycle(1000)
  const after = { ...(await client.call<ResourceUse>('held')), daemonBytes: await daemonBytes() }

  is(after.descriptors, before.descriptors)
  ok(after.heapBytes - before.heapBytes < 2e6, `heap grew by ${after.heapBytes - before.heapBytes} bytes`)
  ok(
    after.daemonBytes - before.daemonBytes < 2e6,
    `the daemon grew by ${after.daemonBytes - before.daemonBytes} bytes`,
  )
})

test.after(() => cluster?.close())

test.run()
