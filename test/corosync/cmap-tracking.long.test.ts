// Tracking with libcmap on a real daemon: which changes are reported, to whom, and what handlers may do.

import type { CmapValue } from '@quorate/cmap-config'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { clusterTest, sharedCluster, shortTokenMs } from '../support/cluster-test.ts'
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
const all = ['ADD', 'DELETE', 'MODIFY']

let cluster: CorosyncCluster
let program: CmapProgram

/** Runs the contract of configuration maps on the class `Cmap`. */
let contract: ConfigMapProgram

const call = <T>(operation: string, ...args: unknown[]): Promise<T> =>
  program.call<T>(operation, 'c', ...args)

test('cmap_track_add reports the old and new value of each change, but nothing if the value stays the same', async () => {
  cluster = await sharedCluster(shortTokenMs)
  program = await startCmap(cluster.node(1))
  await call('open')
  await call('track', 'life', 'life.key', all)
  await call('set', 'life.key', 'uint8', 1)
  await call('set', 'life.key', 'uint8', 1)
  await call('set', 'life.key', 'uint8', 2)
  await call('increment', 'life.key')
  await call('set', 'life.key', 'string', 'two')
  await call('set', 'life.key.below', 'uint8', 1)
  await call('delete', 'life.key')

  equal(await waitForChanges(program, 'life', 5), [
    'ADD life.key: - → uint8 1 (1)',
    'MODIFY life.key: uint8 1 (1) → uint8 2 (1)',
    'MODIFY life.key: uint8 2 (1) → uint8 3 (1)',
    'MODIFY life.key: uint8 3 (1) → string two (4)',
    'DELETE life.key: string two (4) → -',
  ])
})

test('the flags select the events, and PREFIX includes all keys that begin with the name', async () => {
  for (const flag of all) await call('track', flag, 'flag.key', [flag])
  await call('track', 'prefix', 'flag.', [...all, 'PREFIX'])
  await call('track', 'short', 'f', ['ADD', 'PREFIX'])
  await call('set', 'flag.key', 'uint8', 1)
  await call('set', 'flag.key', 'uint8', 2)
  await call('delete', 'flag.key')
  await call('set', 'flag.other', 'uint8', 3)
  await waitForChanges(program, 'prefix', 4)

  equal(
    [...all, 'prefix', 'short'].map((tracking) =>
      changesOf(program, tracking)
        .map(({ event }) => event)
        .join(),
    ),
    ['ADD', 'DELETE', 'MODIFY', 'ADD,MODIFY,DELETE,ADD', 'ADD,ADD'],
  )

  await program.call('untrack', 'short')
})

test('a key that is tracked twice is reported twice, until one tracking ends', async () => {
  await call('track', 'one', 'twice.key', all)
  await call('track', 'two', 'twice.key', all)
  await call('set', 'twice.key', 'uint8', 1)
  await Promise.all([waitForChanges(program, 'one', 1), waitForChanges(program, 'two', 1)])
  await program.call('untrack', 'one')
  await program.call('untrack', 'one')
  await call('set', 'twice.key', 'uint8', 2)
  await waitForChanges(program, 'two', 2)

  is(changesOf(program, 'one').length, 1)
})

test('a handler can end its own tracking. Only the other trackings then receive the waiting changes', async () => {
  await call('track', 'ends', 'own.key', all, 'delete')
  await call('track', 'stays', 'own.key', all)
  await call('count', 'own.key', 3)

  equal(await waitForChanges(program, 'stays', 3), [
    'ADD own.key: - → uint32 1 (4)',
    'MODIFY own.key: uint32 1 (4) → uint32 2 (4)',
    'MODIFY own.key: uint32 2 (4) → uint32 3 (4)',
  ])
  is(changesOf(program, 'ends').length, 1)
  is(await call('property', 'open'), true)
})

test('an error in a handler is an uncaught exception, and other handlers still receive all changes', async () => {
  await call('reportUncaught')
  await call('track', 'throws', 'thrown.key', all, 'throw')
  await call('track', 'hears', 'thrown.key', all)
  await call('count', 'thrown.key', 2)
  await Promise.all([waitForChanges(program, 'throws', 2), waitForChanges(program, 'hears', 2)])
  const uncaught = () => program.events.filter(({ type }) => type === 'uncaught')
  await program.waitFor('the exception', () => uncaught().length > 0)

  equal(uncaught(), [{ type: 'uncaught', message: 'thrown by throws' }])
})

test('a handler can close the connection, after which nothing is reported', async () => {
  await program.call('open', 'closing')
  await program.call('track', 'closing', 'closes', 'closing.key', all, 'close')
  await call('count', 'closing.key', 3)
  await waitForChanges(program, 'closes', 1)
  is(await program.call('property', 'closing', 'open'), false)
  is(await codeOf(program.call('find', 'closing', 'closing.key')), 'CLOSED')

  await program.call('untrack', 'closes')
  is(changesOf(program, 'closes').length, 1)
})

test('the longest values are reported whole, and each event has its own copy', async () => {
  const values = [1, 2, 3].map((byte) => new Uint8Array(16_384).fill(byte))

  await call('track', 'long', 'long.key', all)
  await call('setAll', 'long.key', 'binary', values)
  await waitForChanges(program, 'long', 3)

  /** Returns the byte that fills the value, and its length. */
  const filled = (value: CmapValue | undefined): unknown => {
    const bytes = [...((value?.value as Uint8Array | undefined) ?? [])]
    return [...new Set(bytes), bytes.length]
  }
  equal(
    changesOf(program, 'long').map(({ oldValue, value }) => [filled(oldValue), filled(value)]),
    [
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

test('invalid flags, handlers and trackings fail with the errors of the man pages', async () => {
  const modify = 2

  const noFlag = 64

  is(await codeOf(program.call('trackAdd', 'error.key', modify | noFlag, 1n)), 'CS_ERR_INVALID_PARAM')
  is(await codeOf(program.call('trackAdd', 'error.key', modify, null)), 'CS_ERR_INVALID_PARAM')
  is(await codeOf(program.call('trackDelete', 12_345n)), 'CS_ERR_BAD_HANDLE')
})

test('10,000 changes are reported in order, and none is lost', async () => {
  await call('track', 'many', 'many.key', all)
  await call('count', 'many.key', 10_000)
  await waitForChanges(program, 'many', 10_000)

  const wrong = changesOf(program, 'many').findIndex(({ value }, i) => value?.value !== i + 1)
  equal([wrong, changesOf(program, 'many').length], [-1, 10_000])
})

test('1,000 trackings that start and end leave no callback behind', async () => {
  const callbacks = await call('trackMany', 'cycle.key', 1)

  is(await call('trackMany', 'cycle.key', 1000), callbacks)

  await call('count', 'cycle.key', 2)
  is(await call('property', 'open'), true)
})

test('cmap_dispatch can be called by hand, for one change or for all', async () => {
  await program.call('open', 'manual', { autoDispatch: false })
  await program.call('track', 'manual', 'hand', 'hand.key', all)
  is(await program.call('dispatch', 'manual', 'ONE_NONBLOCKING'), false)

  await call('count', 'hand.key', 3)
  is(await program.call('dispatch', 'manual', 'ONE'), true)
  is(transcript(program, 'hand').length, 1)
  is(await program.call('dispatch', 'manual', 'ALL'), true)
  is(transcript(program, 'hand').length, 3)
})

test('a dispatch by hand skips the changes of a tracking that has ended', async () => {
  await call('count', 'hand.key', 1)
  await program.call('untrack', 'hand')

  is(await program.call('dispatch', 'manual', 'ONE_NONBLOCKING'), true)
  is(await program.call('dispatch', 'manual', 'ONE_NONBLOCKING'), false)
  is(transcript(program, 'hand').length, 3)
})

test('a BLOCKING cmap_dispatch returns when a handler closes the connection, and skips later changes', async () => {
  await program.call('open', 'blocking', { autoDispatch: false })
  await program.call('track', 'blocking', 'block', 'block.key', all, 'close')
  await call('count', 'block.key', 3)

  is(await program.call('dispatch', 'blocking', 'BLOCKING'), true)
  is(changesOf(program, 'block').length, 1)
  is(await program.call('property', 'blocking', 'open'), false)
})

test('a reload reports each key separately, between two changes of config.reload_in_progress', async () => {
  await call('track', 'reload', 'config.reload_in_progress', all)
  await call('track', 'reload', 'service.', [...all, 'PREFIX'])
  for (const node of cluster.nodes) {
    node.configure((conf) => conf.set('service.one', 'a').set('service.two', 'b'))
  }

  await cluster.node(1).reload()
  const lines = (await waitForChanges(program, 'reload', 4)).map((line) => line.replace(/: .* →/, ''))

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
  const map = await startConfigMap(cluster.node(1))

  await map.call('open', 'm')
  const accepted: string[] = []
  for (let length = 0; length <= key.length; length++) {
    const prefix = key.slice(0, length)
    await call('track', 'covers', prefix, [...all, 'PREFIX']).then(
      () => accepted.push(`CmapConnection: ${prefix}`),
      (error) => is(error.code, 'CS_ERR_INVALID_PARAM'),
    )
    await map.call('track', 'm', 'covers', { prefix }).then(
      () => accepted.push(`Cmap: ${prefix}`),
      (error) => is(error.code, 'CS_ERR_INVALID_PARAM'),
    )
  }

  await map.call('track', 'm', 'exact', { key })

  // The daemon reads freed memory, which does not crash it each time.
  for (let round = 0; round < 20; round++) await call('set', key, 'uint8', 1)

  is(await call('get', key, 'uint8'), 0)
  equal(accepted, ['Cmap: quorum.'])

  await call('set', 'quorum.device.note', 'string', 'hello')
  await map.waitFor('the key', () => setsOf(map, 'covers').some((set) => /hello/.test(`${linesOf(set)}`)))
  for (const each of [key, 'quorum.device.note']) await call('delete', each)
  await map.kill()
})

test('in the stats map, PREFIX needs ADD and DELETE, and then reports programs that come and go', async () => {
  await program.call('open', 'stats', { map: 'stats' })

  const alone = program.call('track', 'stats', 'alone', 'stats.ipcs.', ['ADD', 'PREFIX'])
  is(await codeOf(alone), 'CS_ERR_NOT_SUPPORTED')

  await program.call('track', 'stats', 'programs', 'stats.ipcs.', ['ADD', 'DELETE', 'PREFIX'])
  const guest = await startCmap(cluster.node(1))
  await guest.call('open', 'c')

  await program.waitFor('the guest to connect', () =>
    changesOf(program, 'programs').some(
      ({ event, key }) => event === 'ADD' && key.includes(`.${guest.pid}.`),
    ),
  )

  await guest.kill()

  await program.waitFor('the guest to disappear', () =>
    changesOf(program, 'programs').some(
      ({ event, key }) => event === 'DELETE' && key.includes(`.${guest.pid}.`),
    ),
  )
})

test('the program for the contract starts', async () => {
  contract = await startConfigMap(cluster.node(1))
})

const cases = configMapContract({ open: () => Promise.reject(new Error('This process runs no cases.')) })
for (const [index, { name }] of cases.entries()) {
  test(`Cmap, contract: ${name}`, () => contract.call('runContract', index))
}

test('if the daemon dies, each handle emits `down` once. Calls then fail, but trackings can still be ended', async () => {
  await cluster.node(1).daemon.kill('SIGKILL')
  await program.waitFor('the event down', (events) =>
    events.some((event) => event.type === 'down' && event.name === 'c'),
  )
  is(await call('property', 'open'), false)
  is(await codeOf(call('find', 'own.key')), 'CLOSED')

  await program.call('untrack', 'stays')
  is(await codeOf(program.call('dispatch', 'manual', 'ONE_NONBLOCKING')), 'CS_ERR_LIBRARY')

  const downs = program.events.flatMap((event) => (event.type === 'down' ? [event.name] : []))
  equal(downs.sort(), ['c', 'manual', 'stats'])
})

test.after(async () => {
  await Promise.all([program?.kill(), contract?.kill()])
})

test.run()
