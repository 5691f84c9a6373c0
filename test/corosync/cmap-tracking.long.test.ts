// Tracking with libcmap on a real daemon: which changes are reported, to whom, and what handlers may do.

import type { CmapValue } from '@quorate/cmap-config'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest, longTokenMs, sharedCluster } from '../support/cluster-test.ts'
import { configMapContract } from '../support/config-map-contract.ts'
import {
  type CmapProgram,
  changesOf,
  codeOf,
  startCmap,
  transcript,
  waitForChanges,
} from '../support/programs/cmap-client.ts'
import {
  type ConfigMapProgram,
  linesOf,
  setsOf,
  startConfigMap,
} from '../support/programs/config-map-client.ts'

const test = clusterTest('libcmap, tracking')
const allEvents = ['ADD', 'DELETE', 'MODIFY']

let cluster: CorosyncCluster
let client: CmapProgram

/** Runs the configuration map contract against `Cmap`. */
let contract: ConfigMapProgram

/** Calls an operation on the client's main connection, which is named 'c'. */
const call = <T>(operation: string, ...args: unknown[]): Promise<T> => client.call<T>(operation, 'c', ...args)

test.before(async () => {
  cluster = await sharedCluster(longTokenMs)
  client = await startCmap(cluster.node(1))
  contract = await startConfigMap(cluster.node(1))
  await call('open')
})

test('cmap_track_add reports the old and new value of each change, but nothing if the value stays the same', async () => {
  await call('track', 'life', 'life.key', allEvents)

  await call('set', 'life.key', 'uint8', 1)
  await call('set', 'life.key', 'uint8', 1)
  await call('set', 'life.key', 'uint8', 2)
  await call('increment', 'life.key')
  await call('set', 'life.key', 'string', 'two')
  await call('set', 'life.key.below', 'uint8', 1)
  await call('delete', 'life.key')

  // The number in parentheses is the value's length in bytes, and a dash means no value.
  equal(await waitForChanges(client, 'life', 5), [
    'ADD life.key: - → uint8 1 (1)',
    'MODIFY life.key: uint8 1 (1) → uint8 2 (1)',
    'MODIFY life.key: uint8 2 (1) → uint8 3 (1)',
    'MODIFY life.key: uint8 3 (1) → string two (4)',
    'DELETE life.key: string two (4) → -',
  ])
})

test('the flags select the events, and PREFIX includes all keys that start with the name', async () => {
  for (const flag of allEvents) await call('track', flag, 'flag.key', [flag])
  await call('track', 'prefix', 'flag.', [...allEvents, 'PREFIX'])
  await call('track', 'short', 'f', ['ADD', 'PREFIX'])

  await call('set', 'flag.key', 'uint8', 1)
  await call('set', 'flag.key', 'uint8', 2)
  await call('delete', 'flag.key')
  await call('set', 'flag.other', 'uint8', 3)
  await waitForChanges(client, 'prefix', 4)

  equal(
    [...allEvents, 'prefix', 'short'].map((tracking) =>
      changesOf(client, tracking)
        .map(({ event }) => event)
        .join(),
    ),
    ['ADD', 'DELETE', 'MODIFY', 'ADD,MODIFY,DELETE,ADD', 'ADD,ADD'],
  )

  await client.call('untrack', 'short')
})

test('a key that is tracked twice is reported twice, until one tracking is stopped', async () => {
  await call('track', 'one', 'twice.key', allEvents)
  await call('track', 'two', 'twice.key', allEvents)
  await call('set', 'twice.key', 'uint8', 1)
  await Promise.all([waitForChanges(client, 'one', 1), waitForChanges(client, 'two', 1)])

  await client.call('untrack', 'one')
  await client.call('untrack', 'one')
  await call('set', 'twice.key', 'uint8', 2)
  await waitForChanges(client, 'two', 2)

  is(changesOf(client, 'one').length, 1)
})

test('a handler can stop its own tracking, and only the other trackings receive the pending changes', async () => {
  // The last argument says how the handler reacts to its first change.
  await call('track', 'ends', 'own.key', allEvents, 'delete')
  await call('track', 'stays', 'own.key', allEvents)
  await call('count', 'own.key', 3)

  equal(await waitForChanges(client, 'stays', 3), [
    'ADD own.key: - → uint32 1 (4)',
    'MODIFY own.key: uint32 1 (4) → uint32 2 (4)',
    'MODIFY own.key: uint32 2 (4) → uint32 3 (4)',
  ])
  is(changesOf(client, 'ends').length, 1)
  is(await call('property', 'open'), true)
})

test('an error in a handler is an uncaught exception, and other handlers still receive all changes', async () => {
  await call('reportUncaught')
  await call('track', 'throws', 'thrown.key', allEvents, 'throw')
  await call('track', 'hears', 'thrown.key', allEvents)

  await call('count', 'thrown.key', 2)
  await Promise.all([waitForChanges(client, 'throws', 2), waitForChanges(client, 'hears', 2)])
  const uncaught = () => client.events.filter(({ type }) => type === 'uncaught')
  await client.waitFor('the exception', () => uncaught().length > 0)

  equal(uncaught(), [{ type: 'uncaught', message: 'thrown by throws' }])
})

test('a handler can close the connection, after which nothing is reported', async () => {
  await client.call('open', 'closing')
  await client.call('track', 'closing', 'closes', 'closing.key', allEvents, 'close')

  await call('count', 'closing.key', 3)
  await waitForChanges(client, 'closes', 1)
  is(await client.call('property', 'closing', 'open'), false)
  is(await codeOf(client.call('find', 'closing', 'closing.key')), 'CLOSED')

  await client.call('untrack', 'closes')
  is(changesOf(client, 'closes').length, 1)
})

test('the longest values are reported whole, and each event has its own copy', async () => {
  const values = [1, 2, 3].map((byte) => new Uint8Array(16_384).fill(byte))

  await call('track', 'long', 'long.key', allEvents)
  await call('setAll', 'long.key', 'binary', values)
  await waitForChanges(client, 'long', 3)

  /** Returns the byte that fills the value, and its length. */
  const summarize = (value: CmapValue | undefined): unknown => {
    const bytes = [...((value?.value as Uint8Array | undefined) ?? [])]
    return [...new Set(bytes), bytes.length]
  }
  equal(
    changesOf(client, 'long').map(({ oldValue, value }) => [summarize(oldValue), summarize(value)]),
    [
      // The new key has no old value, which leaves only a length of 0.
      [[0], [1, 16_384]],
      [
        [1, 16_384],
        [2, 16_384],
      ],
      [
        [2, 16_384],
        [3, 16_384],
      ],
    ],
  )
})

test('invalid flags, handlers and trackings fail with the errors that the man pages document', async () => {
  const modify = 2
  const unknownFlag = 64

  is(await codeOf(client.call('trackAdd', 'error.key', modify | unknownFlag, 1n)), 'CS_ERR_INVALID_PARAM')
  is(await codeOf(client.call('trackAdd', 'error.key', modify, null)), 'CS_ERR_INVALID_PARAM')
  is(await codeOf(client.call('trackDelete', 12_345n)), 'CS_ERR_BAD_HANDLE')
})

test('10,000 changes are reported in order, and none is lost', async () => {
  await call('track', 'many', 'many.key', allEvents)
  await call('count', 'many.key', 10_000)
  await waitForChanges(client, 'many', 10_000)

  const firstMismatch = changesOf(client, 'many').findIndex(({ value }, i) => value?.value !== i + 1)
  equal([firstMismatch, changesOf(client, 'many').length], [-1, 10_000])
})

test('starting and stopping 1,000 trackings leaks no callback', async () => {
  const callbacks = await call('trackMany', 'cycle.key', 1)
  is(await call('trackMany', 'cycle.key', 1000), callbacks)

  await call('count', 'cycle.key', 2)
  is(await call('property', 'open'), true)
})

test('cmap_dispatch can be called manually, for one change or for all', async () => {
  await client.call('open', 'manual', { autoDispatch: false })
  await client.call('track', 'manual', 'hand', 'hand.key', allEvents)
  is(await client.call('dispatch', 'manual', 'ONE_NONBLOCKING'), false)

  await call('count', 'hand.key', 3)
  is(await client.call('dispatch', 'manual', 'ONE'), true)
  is(transcript(client, 'hand').length, 1)
  is(await client.call('dispatch', 'manual', 'ALL'), true)
  is(transcript(client, 'hand').length, 3)
})

test('a manual dispatch skips the changes of a stopped tracking', async () => {
  await call('count', 'hand.key', 1)
  await client.call('untrack', 'hand')

  // The first dispatch consumes the pending change, but the transcript keeps its three earlier lines.
  is(await client.call('dispatch', 'manual', 'ONE_NONBLOCKING'), true)
  is(await client.call('dispatch', 'manual', 'ONE_NONBLOCKING'), false)
  is(transcript(client, 'hand').length, 3)
})

test('a BLOCKING cmap_dispatch returns when a handler closes the connection, and skips later changes', async () => {
  await client.call('open', 'blocking', { autoDispatch: false })
  await client.call('track', 'blocking', 'block', 'block.key', allEvents, 'close')
  await call('count', 'block.key', 3)

  is(await client.call('dispatch', 'blocking', 'BLOCKING'), true)
  is(changesOf(client, 'block').length, 1)
  is(await client.call('property', 'blocking', 'open'), false)
})

test('a reload reports each key separately, between two changes of config.reload_in_progress', async () => {
  await call('track', 'reload', 'config.reload_in_progress', allEvents)
  await call('track', 'reload', 'service.', [...allEvents, 'PREFIX'])
  for (const node of cluster.nodes) {
    node.configure((conf) => conf.set('service.one', 'a').set('service.two', 'b'))
  }

  await cluster.node(1).reload()
  const lines = (await waitForChanges(client, 'reload', 4)).map((line) => line.replace(/: .* →/, ''))

  equal(
    [lines[0], lines.slice(1, -1).sort(), lines.at(-1)],
    [
      'ADD config.reload_in_progress uint8 1 (1)',
      ['ADD service.one string a (2)', 'ADD service.two string b (2)'],
      'MODIFY config.reload_in_progress uint8 0 (1)',
    ],
  )
})

test('no prefix that a map tracks lets `pcs quorum unblock` crash the daemon', async () => {
  const key = 'quorum.cancel_wait_for_all'
  const mapClient = await startConfigMap(cluster.node(1))
  await mapClient.call('open', 'm')

  const accepted: string[] = []
  for (let length = 0; length <= key.length; length++) {
    const prefix = key.slice(0, length)
    await call('track', 'covers', prefix, [...allEvents, 'PREFIX']).then(
      () => accepted.push(`CmapConnection: ${prefix}`),
      (error) => is(error.code, 'CS_ERR_INVALID_PARAM'),
    )
    await mapClient.call('track', 'm', 'covers', { prefix }).then(
      () => accepted.push(`Cmap: ${prefix}`),
      (error) => is(error.code, 'CS_ERR_INVALID_PARAM'),
    )
  }

  await mapClient.call('track', 'm', 'exact', { key })

  // The daemon reads freed memory, which does not always crash it.
  for (let round = 0; round < 20; round++) await call('set', key, 'uint8', 1)

  is(await call('get', key, 'uint8'), 0)
  // Only this prefix is accepted, because `Cmap` splits it into keys that are safe to track.
  equal(accepted, ['Cmap: quorum.'])

  await call('set', 'quorum.device.note', 'string', 'hello')
  await mapClient.waitFor('the key', () =>
    setsOf(mapClient, 'covers').some((set) => /hello/.test(`${linesOf(set)}`)),
  )

  for (const name of [key, 'quorum.device.note']) await call('delete', name)
  await mapClient.kill()
})

test('in the stats map, PREFIX needs ADD and DELETE, and then reports clients that connect and disconnect', async () => {
  await client.call('open', 'stats', { map: 'stats' })

  const addOnly = client.call('track', 'stats', 'alone', 'stats.ipcs.', ['ADD', 'PREFIX'])
  is(await codeOf(addOnly), 'CS_ERR_NOT_SUPPORTED')

  await client.call('track', 'stats', 'programs', 'stats.ipcs.', ['ADD', 'DELETE', 'PREFIX'])
  const guest = await startCmap(cluster.node(1))
  await guest.call('open', 'c')
  await client.waitFor('the guest to connect', () =>
    changesOf(client, 'programs').some(({ event, key }) => event === 'ADD' && key.includes(`.${guest.pid}.`)),
  )

  await guest.kill()
  await client.waitFor('the guest to disappear', () =>
    changesOf(client, 'programs').some(
      ({ event, key }) => event === 'DELETE' && key.includes(`.${guest.pid}.`),
    ),
  )
})

const cases = configMapContract({ open: () => Promise.reject(new Error('This process runs no cases.')) })
for (const [index, { name }] of cases.entries()) {
  test(`Cmap, contract: ${name}`, () => contract.call('runContract', index))
}

test('if the daemon dies, each handle emits `down` once and calls fail, but trackings can still be stopped', async () => {
  await cluster.node(1).daemon.kill('SIGKILL')
  await client.waitFor('the event down', (events) =>
    events.some((event) => event.type === 'down' && event.name === 'c'),
  )
  is(await call('property', 'open'), false)
  is(await codeOf(call('find', 'own.key')), 'CLOSED')

  await client.call('untrack', 'stays')
  is(await codeOf(client.call('dispatch', 'manual', 'ONE_NONBLOCKING')), 'CS_ERR_LIBRARY')

  const downs = client.events.flatMap((event) => (event.type === 'down' ? [event.name] : []))
  equal(downs.sort(), ['c', 'manual', 'stats'])
})

test.after(async () => {
  await Promise.all([client?.kill(), contract?.kill()])
})

test.run()
