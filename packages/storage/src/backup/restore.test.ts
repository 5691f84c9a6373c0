// Groups that begin with a backup. Each group has all commands of the backup exactly once (R5.35).

import fs, { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import fsPromises from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { MemoryNetwork, type QuorumPolicy } from '@quorate/core'
import { ChunkDecoder, type Incarnation, ReplicatedState } from '@quorate/core/internal/simulation'
import { type NewGroup, type NewGroupOptions, stateAtEnd, upTo } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import {
  type GroupOptions,
  ledger,
  note,
  type OpenStored,
  openStored,
  smallLog,
  TestFolder,
  words,
} from '@quorate/test-support/ledger'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { openStorage } from '../open-storage.ts'
import { restore } from './restore.ts'

const test = suite('restoring')
const folder = new TestFolder()

await folder.runGroup('', {}, async (replicas) => {
  await replicas[0]?.submit.later({ word: 'from a timer', afterMs: 1000 })
  await note(replicas, 'a', 20)
})
await folder.runGroup('-small', { limits: smallLog }, (replicas) => note(replicas, 'a', 20))

/**
 * Reads node 1's storage of the group `suffix`, and restores it as a new storage for the group `newSuffix`.
 */
async function restored(
  suffix: string,
  newSuffix: string,
  options: NewGroupOptions = {},
  change: (stored: Stored) => Stored | Promise<Stored> = (stored) => stored,
): Promise<NewGroup> {
  const source = await openStored(folder.storage(1, suffix))
  const path = folder.storage(options.nodeid ?? 1, newSuffix)
  return restore(await change(source.stored), path, options).finally(() => source.close())
}

const applied = (state: unknown): readonly string[] => (state as { readonly words: readonly string[] }).words

/** Runs a restored group, restarts it, and checks that every command has been applied exactly once. */
async function continues(suffix: string, options: GroupOptions, all: readonly string[]): Promise<void> {
  const { voters = [1, 2, 3] } = options

  await folder.runGroup(suffix, options, async (replicas) => {
    const [first] = replicas as [(typeof replicas)[0]]

    equal(await first.read(applied), all)

    await note(replicas, 'b', 5)
    for (const replica of replicas) equal(await replica.read(applied), [...all, ...words('b', 5)])
  })

  await folder.runGroup(suffix, options, async (replicas) => {
    if (voters.length > 2 && options.policy !== 'votequorum') await replicas.pop()?.close()
    await note(replicas, 'c', 5)

    const expected = [...all, ...words('b', 5), ...words('c', 5)]
    for (const replica of replicas) {
      equal((await replica.read(applied)).filter(isOfCommand), expected.filter(isOfCommand))
    }
  })
}

const isOfCommand = (word: string): boolean => word !== 'from a timer'

const all = words('a', 20)
const cases: readonly (readonly [string, string, readonly number[], QuorumPolicy])[] = [
  ['snapshot and log', '-small', [1, 2, 3], 'majority'],
  ['one voter only', '-small', [1], 'majority'],
  ['other voters', '-small', [7, 8, 9], 'majority'],
  ['policy votequorum', '-small', [1, 2, 3], 'votequorum'],
]
for (const [name, suffix, voters, policy] of cases) {
  test(`a group restored with ${name} has all commands once and continues`, async () => {
    const newSuffix = `-${name.replaceAll(' ', '-')}`
    await restored(suffix, newSuffix, { voters, policy, nodeid: voters[0] as number })
    await continues(newSuffix, { voters, policy }, all)
  })
}

test('the sessions of the old group have ended', async () => {
  const before = await openStored(folder.storage(1, '-small'))
  const after = await openStored(folder.storage(1, '-snapshot-and-log'))
  const replicated = new ReplicatedState(ledger)
  const decoder = new ChunkDecoder()

  for await (const chunk of after.stored.snapshot?.chunks ?? []) decoder.add(chunk)
  replicated.restoreFrom(decoder)
  const haveSessions = ({ stored }: OpenStored): boolean[] =>
    stored.record.epoch.participants.map(({ incarnation }) => replicated.session(incarnation) > 0)
  // The snapshot still has the sessions of the old group. The entries of the new group end them.
  equal(haveSessions(before), [true, true, true])

  const { start, entries } = after.stored
  for (const { body } of entries.slice(replicated.index - start.index)) {
    replicated.apply(replicated.index + 1, body, 0 as Incarnation)
  }

  equal(haveSessions(before), [false, false, false])
  equal(new Set(haveSessions(after)), new Set([true]))

  await Promise.all([before.close(), after.close()])
})

test('a log without a snapshot is restored with its timers', async () => {
  await restored('', '-log')
  await folder.runGroup('-log', {}, async ([first, second]) => {
    equal((await second?.read(applied))?.filter(isOfCommand), all)
    await waitUntil(() => first?.state.words.includes('from a timer'))
  })
})

test('a snapshot without a log can be restored', async () => {
  await restored('-small', '-alone', {}, ({ snapshot, ...stored }) => {
    const { index } = snapshot as NonNullable<typeof snapshot>
    const { entries, start } = upTo({ ...stored, snapshot }, index)
    const at = { index, chain: entries.at(-1)?.chain ?? start.chain }
    return { ...stored, snapshot, start: at, entries: [] }
  })

  const before = await openStored(folder.storage(1, '-alone'))
  const { state } = await stateAtEnd(ledger, before.stored)
  await before.close()

  equal(before.stored.entries, [])

  await continues('-alone', {}, applied(state))
})

test('a group can be restored to an earlier index', async () => {
  await restored('', '-cut', {}, (stored) => upTo(stored, 10))
  const source = await openStored(folder.storage(1, '-cut'))
  const expected = applied((await stateAtEnd(ledger, source.stored)).state).filter(isOfCommand)
  await source.close()

  equal(expected, all.slice(0, expected.length))
  ok(expected.length < 10 && expected.length > 5)

  await folder.runGroup('-cut', {}, async ([first]) => {
    equal((await first?.read(applied))?.filter(isOfCommand), expected)
  })
})

test('the new group waits for all voters, and reports which ones are missing', async () => {
  await restored('-small', '-waits')
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const early = await Promise.all([2, 1].map((nodeid) => folder.open(nodeid, network, '-waits', {})))
  const coordinator = early[1] as (typeof early)[0]
  await waitUntil(() => {
    const { obstacle, members } = coordinator.status
    return members.length === 2 && obstacle?.reason === 'no-quorum' && `${obstacle.missing}` === '3'
  })
  for (const each of early) ok(!each.status.primary)

  folder.warnings.length = 0
  const last = await folder.open(3, network, '-waits', {})
  await last.ready()
  equal(await last.read(applied), all)
  ok(folder.warnings.some((warning) => JSON.stringify(warning).includes('intact-minority')))

  await Promise.all([...early, last].map((each) => each.close()))
})

test('a replica of the old group that meets the new group stops, and changes nothing', async () => {
  const { record } = await restored('-small', '-new')
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const open = (nodeid: number, suffix: string) => folder.open(nodeid, network, suffix, { limits: smallLog })
  const replicas = await Promise.all([1, 2, 3].map((nodeid) => open(nodeid, '-new')))

  await Promise.all(replicas.map((each) => each.ready()))
  const away = replicas.pop()
  await away?.close()
  const stranger = await open(3, '-small')
  await waitUntil(() => stranger.status.ended !== null)
  match(stranger.status.ended?.message ?? '', 'another group of the same name')

  await note(replicas, 'b', 3)
  equal(await replicas[0]?.read(applied), [...all, ...words('b', 3)])

  await Promise.all([stranger, ...replicas].map((each) => each.close()))
  const source = await openStored(folder.storage(3, '-small'))
  ok(source.stored.record.group?.random !== record.group?.random)

  await source.close()
})

test('two storages restored from the same backup do not form a group', async () => {
  await restored('-small', '-twice')
  await restored('-small', '-twice', { nodeid: 2 })
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const open = [1, 2, 3].map((nodeid) => folder.open(nodeid, network, '-twice', {}))
  const replicas = await Promise.all(open)
  const outcomes = await Promise.all(
    replicas.map((each) => each.ready({ deadlineMs: 1500 }).then(String, String)),
  )

  for (const outcome of outcomes) match(outcome, /DeadlineExceeded|deadline/)

  await Promise.all(replicas.map((each) => each.close()))
})

async function rejection(path: string, options: NewGroupOptions = {}): Promise<string> {
  const source = await openStored(folder.storage(1, '-small'))
  const outcome = restore(source.stored, path, options).then(() => 'restored', String)
  return outcome.finally(() => source.close())
}

test('restore overwrites nothing, and leaves nothing if it fails', async () => {
  match(await rejection(folder.storage(2)), /node-2 is not empty\. Choose another directory/)

  const path = folder.file('dir')
  mkdirSync(path)
  match(await rejection(path, { nodeid: 4 }), /not among the voters/)
  equal(readdirSync(path), [])

  const below = folder.file('file')
  writeFileSync(below, '')
  match(await rejection(below), /file is not a directory\. Choose another directory/)
  match(await rejection(`${below}/x`), /cannot be created/)

  for (const at of [path, folder.file('none')]) {
    const source = await openStored(folder.storage(1, '-small'))
    const { snapshot } = source.stored

    const broken = { ...source.stored, snapshot: snapshot && { ...snapshot, chunks: failing() } }

    is(await restore(broken, at, {}).catch(String), 'Error: broken')

    await source.close()
  }

  equal(readdirSync(path), [])
  ok(!existsSync(folder.file('none')))
})

/** Restores, and calls `act` while the first chunk is written. */
async function meanwhile(path: string, act: () => unknown): Promise<string> {
  const source = await openStored(folder.storage(1, '-small'))
  const { snapshot } = source.stored

  async function* chunks(): AsyncGenerator<Uint8Array> {
    await act()
    yield* snapshot?.chunks ?? []
  }

  const stored = { ...source.stored, snapshot: snapshot && { ...snapshot, chunks: chunks() } }
  const outcome = restore(stored, path, {}).then(() => 'restored', String)
  return outcome.finally(() => source.close())
}

test('a replica cannot open a directory whose restore is not finished', async () => {
  const path = folder.file('begun')
  const open = (): Promise<unknown> => openStorage({ path }).then((each) => each.close())
  let outcome = ''

  const tryToOpen = async (): Promise<void> => {
    outcome = await open().then(() => 'opened', String)
  }

  is(await meanwhile(path, tryToOpen), 'restored')
  match(outcome, /unfinished-restore-\S+', which is not part of a data directory/)
  equal(readdirSync(path).sort(), ['lock', 'storage'])

  await open()
})

test('files that another process creates in the directory during a restore are kept', async () => {
  for (const name of ['lock', 'storage']) {
    const path = folder.file(`taken-${name}`)
    const other = join(path, name, 'file')

    const createFile = () => {
      mkdirSync(join(path, name))
      writeFileSync(other, 'of another process')
    }

    match(await meanwhile(path, createFile), /is not empty\. Choose another directory/)
    is(readFileSync(other, 'utf8'), 'of another process')
    ok(!readdirSync(path).some((each) => each.startsWith('unfinished')))
  }
})

test('a directory in use is also refused on XFS, where the rename fails with EEXIST', async () => {
  const { renameSync } = fs
  const renameOnXfs = (): never => {
    throw Object.assign(new Error('file already exists'), { code: 'EEXIST' })
  }
  const replaceRename = (rename: typeof renameSync): void => {
    fs.renameSync = rename
    syncBuiltinESMExports()
  }

  // Replace the rename only when the first chunk is written. Before that, `restore` must rename another
  // folder.
  const outcome = await meanwhile(folder.file('on-xfs'), () => replaceRename(renameOnXfs))
  replaceRename(renameSync)

  match(outcome, /is not empty\. Choose another directory/)
})

test('a restore can be cancelled while it writes the log, and leaves nothing', async () => {
  const path = folder.file('ended')
  const source = await openStored(folder.storage(1))
  const ending = new AbortController()
  const restoring = restore(source.stored, path, {}, { signal: ending.signal }).catch(String)

  ending.abort('ended')

  is(await restoring, 'ended')
  ok(!existsSync(path))

  await source.close()
})

test('a restore leaves nothing if the directory cannot be synced', async () => {
  const path = folder.file('unsynced')
  const source = await openStored(folder.storage(1))
  const { open } = fsPromises

  fsPromises.open = async (file, ...all) => {
    if (file === path && `${readdirSync(path).sort()}` === 'lock,storage') throw new Error('EMFILE')
    return open(file, ...all)
  }
  syncBuiltinESMExports()
  const error = await restore(source.stored, path, {}).catch(String)
  fsPromises.open = open
  syncBuiltinESMExports()

  match(String(error), /EMFILE/)
  ok(!existsSync(path))

  await source.close()
})

test('a restore leaves nothing if only a part of the storage can be moved into place', async () => {
  const path = folder.file('half-moved')
  const source = await openStored(folder.storage(1))
  const { renameSync } = fs

  fs.renameSync = (from, to) => {
    if (to === join(path, 'storage')) throw new Error('EIO')
    renameSync(from, to)
  }
  syncBuiltinESMExports()
  const error = await restore(source.stored, path, {}).catch(String)
  fs.renameSync = renameSync
  syncBuiltinESMExports()

  match(String(error), /EIO/)
  ok(!existsSync(path))

  await source.close()
})

test('if two restores write to one directory at once, one succeeds and the other changes nothing', async () => {
  const path = folder.file('twice')
  const source = await openStored(folder.storage(1))

  const responses = await Promise.allSettled([1, 2].map(() => restore(source.stored, path, {})))

  equal(responses.map(({ status }) => status).sort(), ['fulfilled', 'rejected'])

  await source.close()
  await (await openStored(path)).close()
})

async function* failing(): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1)
  throw new Error('broken')
}

test('the folder is removed', () => folder.remove())

test.run()
