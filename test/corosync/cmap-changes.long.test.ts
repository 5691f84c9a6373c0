// Changes that a `Cmap` reports on a real daemon, including after a reload and after a restart of the daemon.
// One test compares the changes with the output of corosync-cmapctl.

import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { type CmapProgram, codeOf, startCmap } from '../support/programs/cmap-client.ts'
import {
  type ConfigMapProgram,
  setsOf,
  startConfigMap,
  waitForSets,
} from '../support/programs/config-map-client.ts'
import { failureOf } from '../support/programs/cpg-client.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('Cmap, changes')

let cluster: CorosyncCluster
let client: ConfigMapProgram

/** Another process, which makes the changes that `client` reports. */
let writer: CmapProgram

/** Calls an operation on the client's main map, which is named 'c'. */
const call = <T>(operation: string, ...args: unknown[]): Promise<T> => client.call<T>(operation, 'c', ...args)
const put = (...args: unknown[]): Promise<unknown> => writer.call('set', 'c', ...args)
const countEvents = (type: 'up' | 'down'): number =>
  client.events.filter((event) => event.type === type).length

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })
  const node = cluster.node(1)
  ;[client, writer] = await Promise.all([startConfigMap(node), startCmap(node)])
  await Promise.all([call('open'), writer.call('open', 'c')])
})

test('10,000 changes by another process reach both the callback and the iterator, in order', async () => {
  await call('track', 'callback', { key: 'many.key' })
  await call('iterate', 'iterator', { key: 'many.key' })

  // This call returns only after the iteration has started.
  await call('track', 'later', { key: 'later.key' })
  await writer.call('count', 'c', 'many.key', 10_000)

  for (const tracking of ['callback', 'iterator']) {
    await client.waitFor('10,000 sets of changes', () => setsOf(client, tracking).length >= 10_000)

    const sets = setsOf(client, tracking)
    // `count` writes 1, 2, 3 and so on, so set i must contain only the change from i to i + 1.
    const firstMismatch = sets.findIndex(
      ({ cause, differences: [first, ...more] }, i) =>
        cause !== 'set' ||
        more.length > 0 ||
        first?.value?.value !== i + 1 ||
        (first.oldValue?.value ?? 0) !== i,
    )

    equal([firstMismatch, sets.length], [-1, 10_000])
  }
})

test('a tracking that starts during 3,000 changes misses none and reports none twice', async () => {
  const counting = writer.call('count', 'c', 'amid.key', 3000)
  const initialEntries = await Promise.all(
    [1, 2, 3].map((i) => call<{ value: number }[]>('track', `amid ${i}`, { prefix: 'amid.' })),
  )
  await counting

  for (const [i, entries] of initialEntries.entries()) {
    const start = entries[0]?.value ?? 0
    const sets = await waitForSets(client, `amid ${i + 1}`, 3000 - start)

    const expected = Array.from({ length: 3000 - start }, (_, k) => {
      const before = start + k === 0 ? '-' : `uint32 ${start + k}`
      return ['set', `amid.key: ${before} → uint32 ${start + k + 1}`]
    })

    equal(sets, expected)

    await client.call('stop', `amid ${i + 1}`)
  }
})

function classifyChange(before: string | undefined, after: string | undefined): string {
  if (before === '-') return 'create'
  return after === '-' ? 'delete' : 'modify'
}

/** Formats a change as corosync-cmapctl does: `modify> a.b (u16) = 2`. */
function formatLikeCmapctl([, line = '']: string[]): string {
  const [, key, before, after] = /^(\S+): (.*) → (.*)$/.exec(line) ?? []
  const event = classifyChange(before, after)
  const [type = '', ...words] = (after === '-' ? before : after)?.split(' ') ?? []
  const shortType = { string: 'str', uint16: 'u16', double: 'dbl' }[type]
  return `${event}> ${key} (${shortType}) = ${type === 'double' ? Number(words[0]).toFixed(6) : words.join(' ')}`
}

/** Makes the changes that both the `Cmap` and corosync-cmapctl must report. */
async function changeKeys(): Promise<void> {
  await put('side.text', 'string', 'one')
  await put('side.number', 'uint16', 1)
  await put('side.text', 'string', 'two words')
  await put('side.text', 'string', 'two words')
  await writer.call('increment', 'c', 'side.number')
  await put('side.number', 'double', 0.5)
  await writer.call('delete', 'c', 'side.text')
  await writer.call('delete', 'c', 'side.number')
}

// `changeKeys` makes eight calls, but one repeats a value. Four of them concern 'side.number'.
for (const [flag, name, keys, count] of [
  ['-T', 'side.', { prefix: 'side.' }, 7],
  ['-t', 'side.number', { key: 'side.number' }, 4],
] as const) {
  test(`a Cmap reports the same changes as corosync-cmapctl ${flag} ${name}`, async () => {
    // The tool buffers its output unless it writes to a terminal, so `stdbuf` makes it write line by line.
    const tool = cluster.node(1).spawn('stdbuf', ['-oL', 'corosync-cmapctl', flag, name])
    let printed = ''
    tool.stdout.on('data', (text) => {
      printed += text
    })
    const lines = (): string[] => printed.split('\n').filter((line) => line.includes('> '))

    // The tool does not announce that it is tracking, so keep changing a key until the tool reports it.
    await waitUntil(async () => {
      await writer.call('increment', 'c', 'side.number').catch(() => put('side.number', 'uint16', 0))
      return lines().length > 0
    })
    await writer.call('delete', 'c', 'side.number')
    await waitUntil(() => /^delete> .*\n$/m.test(printed))
    printed = ''

    await call('track', `side ${flag}`, keys)
    await changeKeys()
    const sets = await waitForSets(client, `side ${flag}`, count)
    await waitUntil(() => lines().length >= count && printed.endsWith('\n'))
    tool.kill()

    equal(lines(), sets.map(formatLikeCmapctl))

    await client.call('stop', `side ${flag}`)
  })
}

test('a reload that changes 50 keys is reported as one set, each key once', async () => {
  await call('track', 'service', { prefix: 'service.' })
  await call('iterate', 'token', { key: 'totem.token' })
  await call('track', 'few', { prefix: 'service.k1' })

  const node = cluster.node(1)
  node.configure((conf) => {
    for (let i = 0; i < 50; i++) conf.set(`service.k${i}`, `v${i}`)
    conf.set('totem.token', 7000)
  })
  await node.reload()

  const [few] = await waitForSets(client, 'few', 1)
  equal(
    few?.map((line) => line.split(':')[0]),
    ['reload', 'service.k1', ...numberedKeys(10, 19)],
  )
  equal(await waitForSets(client, 'token', 1), [
    ['reload', `totem.token: uint32 ${longTokenMs} → uint32 7000`],
  ])

  const isReload = ({ cause }: { cause: string }): boolean => cause === 'reload'
  await client.waitFor('the reload', () => setsOf(client, 'service').some(isReload))
  const reloads = setsOf(client, 'service').filter(isReload)
  const keys = reloads.flatMap(({ differences }) => differences.map(({ key }) => key))
  is(reloads.length, 1)
  is(keys.length, 50)
  is(new Set(keys).size, keys.length)
})

const numberedKeys = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => `service.k${from + i}`)

test('changes outside of a reload are reported one by one, and a reload without changes reports nothing', async () => {
  await cluster.node(1).reload()
  await put('service.k10', 'string', 'by hand')

  equal(await waitForSets(client, 'few', 2).then((sets) => sets[1]), [
    'set',
    'service.k10: string v10 → string by hand',
  ])
})

test('while the daemon is down, calls fail with CS_ERR_LIBRARY', async () => {
  await client.call('stop', 'service')
  await call('iterate', 'iterated', { prefix: 'service.k4' })
  await put('service.lost', 'uint8', 1)
  await call('track', 'all', { prefix: 'service.' })

  await cluster.node(1).daemon.kill('SIGKILL')
  await client.waitFor('the event down', () => countEvents('down') === 1)

  for (const [operation, ...args] of [
    ['find', 'service.k1'],
    ['entries'],
    ['set', 'service.k1', 'uint8', 1],
    ['track', 't', { key: 'service.k1' }],
  ]) {
    const error = await failureOf(call(operation as string, ...args))
    is(error.code, 'CS_ERR_LIBRARY', error.message)
  }
})

test('changes that happened while the daemon was down are reported as one set', async () => {
  cluster.node(1).configure((conf) => {
    conf.set('service.k40', 'other').set('service.k50', 'new')
    conf.delete('service.k41')
  })
  await cluster.node(1).daemon.start()
  await client.waitFor('the event up', () => countEvents('up') === 1)

  equal(await waitForSets(client, 'all', 1), [
    [
      'reconnect',
      'service.k10: string by hand → string v10',
      'service.k40: string v40 → string other',
      'service.k41: string v41 → -',
      'service.k50: - → string new',
      'service.lost: uint8 1 → -',
    ],
  ])
  equal(await waitForSets(client, 'iterated', 1), [
    ['reconnect', 'service.k40: string v40 → string other', 'service.k41: string v41 → -'],
  ])
  // The token timeout did not change, so its tracking still has only the set from the earlier reload.
  is((await waitForSets(client, 'token', 1)).length, 1)
})

test('after a restart of the daemon, each change is reported once and each reload as one set', async () => {
  await writer.call('open', 'c')
  await put('service.k40', 'string', 'again')
  cluster.node(1).configure((conf) => conf.set('service.k40', 'v40').set('service.k0', 'other'))
  await cluster.node(1).reload()

  equal((await waitForSets(client, 'all', 3)).slice(1), [
    ['set', 'service.k40: string other → string again'],
    ['reload', 'service.k0: string v0 → string other', 'service.k40: string again → string v40'],
  ])
})

test('a custom key that was removed from corosync.conf stays in the map after a reload', async () => {
  cluster.node(1).configure((conf) => {
    conf.delete('service.k1')
    conf.set('service.k2', 'last')
  })
  await cluster.node(1).reload()

  equal((await waitForSets(client, 'all', 4))[3], ['reload', 'service.k2: string v2 → string last'])
  is(await call('get', 'service.k1', 'string'), 'v1')
})

test('the old value of each change is the new value of the previous change, even if the daemon dies', async () => {
  const { daemon } = cluster.node(1)
  await call('track', 'chain', { prefix: 'chain.' })

  for (let restarts = 1; restarts <= 5; restarts++) {
    const before = setsOf(client, 'chain').length

    // The client kills the daemon after 50 more changes, while the writer is still counting.
    await client.call('killAfter', 'chain', 50, daemon.pid)
    const counting = codeOf(writer.call('count', 'c', 'chain.key', 100_000))
    await waitUntil(() => !daemon.running)
    await daemon.start()
    await client.waitFor('the event up', () => countEvents('up') === 1 + restarts)

    ok(setsOf(client, 'chain').length >= before + 50)

    await counting
    await writer.call('open', 'c')
  }

  await put('chain.key', 'uint32', 7)
  await client.waitFor('the last change', () => {
    const last = setsOf(client, 'chain').at(-1)?.differences[0]
    return last?.value?.value === 7 && last.oldValue === undefined
  })

  const differences = setsOf(client, 'chain').flatMap((set) => set.differences)
  const firstMismatch = differences.findIndex(
    ({ oldValue }, i) => oldValue?.value !== differences[i - 1]?.value?.value,
  )
  is(firstMismatch, -1)
  is(setsOf(client, 'chain').filter(({ cause }) => cause === 'reconnect').length, 5)
  // The daemon was killed five times here, and once in an earlier test.
  is(countEvents('down'), 6)
})

test('a map can be closed while its daemon is down, and stays closed when the daemon returns', async () => {
  await cluster.node(1).daemon.kill('SIGKILL')
  await client.waitFor('the event down', () => countEvents('down') === 7)

  await call('close')
  await cluster.node(1).daemon.start()
  await sleep(1500)

  // The seventh `down` has no matching `up`.
  is(countEvents('up'), 6)
  is(await codeOf(call('find', 'totem.version')), 'CLOSED')
})

test('a map that is closed while it reconnects calls no more handlers', async () => {
  const keys = ['closing.one', 'closing.two']
  await client.call('open', 'closing')
  for (const key of keys) await client.call('set', 'closing', key, 'uint8', 1)
  // Both keys vanish with the daemon. The first handler to report this closes the map.
  await client.call('closeAtChange', 'closing', keys)

  await cluster.node(1).daemon.kill('SIGKILL')
  await cluster.node(1).daemon.start()
  await waitForSets(client, 'closing', 1)
  await client.call('close', 'closing')

  is(setsOf(client, 'closing').length, 1)
})

test.after(() => cluster?.close())

test.run()
