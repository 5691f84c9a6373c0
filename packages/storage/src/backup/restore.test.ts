// Tests groups that start from a backup. Each must contain every command in the backup exactly once (R5.35).

import fs, { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import fsPromises from 'node:fs/promises'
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
import { replaceBuiltin } from '@quorate/test-support/replace-builtin'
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

/** Restores node 1's data directory of the group `suffix` into a new directory for the group `newSuffix`. */
async function restoreGroup(
  suffix: string,
  newSuffix: string,
  options: NewGroupOptions = {},
  change: (stored: Stored) => Stored | Promise<Stored> = (stored) => stored,
): Promise<NewGroup> {
  const source = await openStored(folder.storage(1, suffix))
  const path = folder.storage(options.nodeid ?? 1, newSuffix)
  return restore(await change(source.stored), path, options).finally(() => source.close())
}

const appliedWords = (state: unknown): readonly string[] =>
  (state as { readonly words: readonly string[] }).words

/** Runs a restored group, restarts it, and checks that every command has been applied exactly once. */
async function assertContinues(
  suffix: string,
  options: GroupOptions,
  restoredWords: readonly string[],
): Promise<void> {
  const { voters = [1, 2, 3] } = options

  await folder.runGroup(suffix, options, async (replicas) => {
    const [first] = replicas as [(typeof replicas)[0]]
    equal(await first.read(appliedWords), restoredWords)

    await note(replicas, 'b', 5)
    for (const replica of replicas) {
      equal(await replica.read(appliedWords), [...restoredWords, ...words('b', 5)])
    }
  })

  await folder.runGroup(suffix, options, async (replicas) => {
    if (voters.length > 2 && options.policy !== 'votequorum') await replicas.pop()?.close()
    await note(replicas, 'c', 5)

    const expected = [...restoredWords, ...words('b', 5), ...words('c', 5)]
    for (const replica of replicas) {
      equal((await replica.read(appliedWords)).filter(isFromCommand), expected.filter(isFromCommand))
    }
  })
}

const isFromCommand = (word: string): boolean => word !== 'from a timer'

const backedUpWords = words('a', 20)
const cases: readonly (readonly [string, string, readonly number[], QuorumPolicy])[] = [
  ['snapshot and log', '-small', [1, 2, 3], 'majority'],
  ['one voter only', '-small', [1], 'majority'],
  ['other voters', '-small', [7, 8, 9], 'majority'],
  ['policy votequorum', '-small', [1, 2, 3], 'votequorum'],
]
for (const [name, suffix, voters, policy] of cases) {
  test(`a group restored with ${name} has each command exactly once, and accepts more`, async () => {
    const newSuffix = `-${name.replaceAll(' ', '-')}`
    await restoreGroup(suffix, newSuffix, { voters, policy, nodeid: voters[0] as number })
    await assertContinues(newSuffix, { voters, policy }, backedUpWords)
  })
}

test("the old group's sessions are closed", async () => {
  const before = await openStored(folder.storage(1, '-small'))
  const after = await openStored(folder.storage(1, '-snapshot-and-log'))
  const replicated = new ReplicatedState(ledger)
  const decoder = new ChunkDecoder()

  for await (const chunk of after.stored.snapshot?.chunks ?? []) decoder.add(chunk)
  replicated.restoreFrom(decoder)

  const haveSessions = ({ stored }: OpenStored): boolean[] =>
    stored.record.epoch.participants.map(({ incarnation }) => replicated.session(incarnation) > 0)
  // The snapshot still has the old group's sessions, which the new group's entries close.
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
  await restoreGroup('', '-log')
  await folder.runGroup('-log', {}, async ([first, second]) => {
    equal((await second?.read(appliedWords))?.filter(isFromCommand), backedUpWords)
    await waitUntil(() => first?.state.words.includes('from a timer'))
  })
})

test('a snapshot without a log can be restored', async () => {
  await restoreGroup('-small', '-alone', {}, ({ snapshot, ...stored }) => {
    const { index } = snapshot as NonNullable<typeof snapshot>
    const { entries, start } = upTo({ ...stored, snapshot }, index)
    const position = { index, chain: entries.at(-1)?.chain ?? start.chain }
    return { ...stored, snapshot, start: position, entries: [] }
  })

  const before = await openStored(folder.storage(1, '-alone'))
  const { state } = await stateAtEnd(ledger, before.stored)
  await before.close()

  equal(before.stored.entries, [])

  await assertContinues('-alone', {}, appliedWords(state))
})

test('a group can be restored to an earlier index', async () => {
  await restoreGroup('', '-cut', {}, (stored) => upTo(stored, 10))

  const source = await openStored(folder.storage(1, '-cut'))
  const expected = appliedWords((await stateAtEnd(ledger, source.stored)).state).filter(isFromCommand)
  await source.close()

  equal(expected, backedUpWords.slice(0, expected.length))
  ok(expected.length < 10 && expected.length > 5)

  await folder.runGroup('-cut', {}, async ([first]) => {
    equal((await first?.read(appliedWords))?.filter(isFromCommand), expected)
  })
})

test('the new group waits for all voters, and reports which ones are missing', async () => {
  await restoreGroup('-small', '-waits')
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const early = await Promise.all([2, 1].map((nodeid) => folder.open(nodeid, network, '-waits', {})))
  const coordinator = early[1] as (typeof early)[0]

  await waitUntil(() => {
    const { obstacle, members } = coordinator.status
    return members.length === 2 && obstacle?.reason === 'no-quorum' && `${obstacle.missing}` === '3'
  })
  for (const replica of early) ok(!replica.status.primary)

  folder.warnings.length = 0
  const last = await folder.open(3, network, '-waits', {})
  await last.ready()
  equal(await last.read(appliedWords), backedUpWords)
  ok(folder.warnings.some((warning) => JSON.stringify(warning).includes('intact-minority')))

  await Promise.all([...early, last].map((replica) => replica.close()))
})

test('a replica of the old group that meets the new group stops, and changes nothing', async () => {
  const { record } = await restoreGroup('-small', '-new')
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const open = (nodeid: number, suffix: string) => folder.open(nodeid, network, suffix, { limits: smallLog })
  const replicas = await Promise.all([1, 2, 3].map((nodeid) => open(nodeid, '-new')))
  await Promise.all(replicas.map((replica) => replica.ready()))

  const replaced = replicas.pop()
  await replaced?.close()
  const oldReplica = await open(3, '-small')
  await waitUntil(() => oldReplica.status.ended !== null)
  match(oldReplica.status.ended?.message ?? '', 'another group of the same name')

  await note(replicas, 'b', 3)
  equal(await replicas[0]?.read(appliedWords), [...backedUpWords, ...words('b', 3)])

  await Promise.all([oldReplica, ...replicas].map((replica) => replica.close()))
  const source = await openStored(folder.storage(3, '-small'))
  ok(source.stored.record.group?.random !== record.group?.random)

  await source.close()
})

test('two data directories restored separately from one backup do not form a group', async () => {
  await restoreGroup('-small', '-twice')
  await restoreGroup('-small', '-twice', { nodeid: 2 })

  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const opening = [1, 2, 3].map((nodeid) => folder.open(nodeid, network, '-twice', {}))
  const replicas = await Promise.all(opening)
  const outcomes = await Promise.all(
    replicas.map((replica) => replica.ready({ deadlineMs: 1500 }).then(String, String)),
  )

  // Each `ready` must have rejected, because its deadline passed.
  for (const outcome of outcomes) match(outcome, /DeadlineExceeded|deadline/)

  await Promise.all(replicas.map((replica) => replica.close()))
})

async function tryRestore(path: string, options: NewGroupOptions = {}): Promise<string> {
  const source = await openStored(folder.storage(1, '-small'))
  const outcome = restore(source.stored, path, options).then(() => 'restored', String)
  return outcome.finally(() => source.close())
}

test('restore overwrites nothing, and leaves nothing behind if it fails', async () => {
  match(await tryRestore(folder.storage(2)), /node-2 is not empty\. Choose another directory/)

  const path = folder.file('dir')
  mkdirSync(path)
  match(await tryRestore(path, { nodeid: 4 }), /not among the voters/)
  equal(readdirSync(path), [])

  const plainFile = folder.file('file')
  writeFileSync(plainFile, '')
  match(await tryRestore(plainFile), /file is not a directory\. Choose another directory/)
  match(await tryRestore(`${plainFile}/x`), /cannot be created/)

  for (const target of [path, folder.file('none')]) {
    const source = await openStored(folder.storage(1, '-small'))
    const { snapshot } = source.stored
    const broken = { ...source.stored, snapshot: snapshot && { ...snapshot, chunks: failingChunks() } }

    is(await restore(broken, target, {}).catch(String), 'Error: broken')

    await source.close()
  }

  equal(readdirSync(path), [])
  ok(!existsSync(folder.file('none')))
})

/** Restores, and calls `action` while the first chunk is written. */
async function restoreWhile(path: string, action: () => unknown): Promise<string> {
  const source = await openStored(folder.storage(1, '-small'))
  const { snapshot } = source.stored

  async function* chunks(): AsyncGenerator<Uint8Array> {
    await action()
    yield* snapshot?.chunks ?? []
  }

  const stored = { ...source.stored, snapshot: snapshot && { ...snapshot, chunks: chunks() } }
  const outcome = restore(stored, path, {}).then(() => 'restored', String)
  return outcome.finally(() => source.close())
}

test('a replica cannot open a directory whose restore is not finished', async () => {
  const path = folder.file('begun')
  const open = (): Promise<unknown> => openStorage({ path }).then((storage) => storage.close())
  let outcome = ''
  const tryToOpen = async (): Promise<void> => {
    outcome = await open().then(() => 'opened', String)
  }

  is(await restoreWhile(path, tryToOpen), 'restored')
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

    match(await restoreWhile(path, createFile), /is not empty\. Choose another directory/)
    is(readFileSync(other, 'utf8'), 'of another process')
    ok(!readdirSync(path).some((entry) => entry.startsWith('unfinished')))
  }
})

test('a directory in use is also rejected on XFS, where the rename fails with EEXIST', async () => {
  const renameOnXfs = (): never => {
    throw Object.assign(new Error('file already exists'), { code: 'EEXIST' })
  }
  using replacements = new DisposableStack()

  // Replace the rename only at the first chunk. Before that, `restore` must rename another folder.
  const outcome = await restoreWhile(folder.file('on-xfs'), () => {
    replacements.use(replaceBuiltin(fs, 'renameSync', renameOnXfs))
  })

  match(outcome, /is not empty\. Choose another directory/)
})

test('a restore can be cancelled while it writes the log, and leaves nothing behind', async () => {
  const path = folder.file('ended')
  const source = await openStored(folder.storage(1))
  const controller = new AbortController()
  const restoring = restore(source.stored, path, {}, { signal: controller.signal }).catch(String)

  controller.abort('ended')

  is(await restoring, 'ended')
  ok(!existsSync(path))

  await source.close()
})

test('a restore leaves nothing behind if the directory cannot be synced', async () => {
  const path = folder.file('unsynced')
  const source = await openStored(folder.storage(1))
  const { open } = fsPromises

  using _open = replaceBuiltin(fsPromises, 'open', async (file, ...args) => {
    // Fails only the sync that follows once both folders are in place.
    if (file === path && `${readdirSync(path).sort()}` === 'lock,storage') throw new Error('EMFILE')
    return open(file, ...args)
  })

  const error = await restore(source.stored, path, {}).catch(String)

  match(String(error), /EMFILE/)
  ok(!existsSync(path))

  await source.close()
})

test('a restore leaves nothing behind if only some of its files can be moved into place', async () => {
  const path = folder.file('half-moved')
  const source = await openStored(folder.storage(1))
  const { renameSync } = fs

  using _rename = replaceBuiltin(fs, 'renameSync', (from, to) => {
    if (to === join(path, 'storage')) throw new Error('EIO')
    renameSync(from, to)
  })

  const error = await restore(source.stored, path, {}).catch(String)

  match(String(error), /EIO/)
  ok(!existsSync(path))

  await source.close()
})

test('if two restores write to one directory concurrently, one succeeds and the other changes nothing', async () => {
  const path = folder.file('twice')
  const source = await openStored(folder.storage(1))

  const outcomes = await Promise.allSettled([1, 2].map(() => restore(source.stored, path, {})))

  equal(outcomes.map(({ status }) => status).sort(), ['fulfilled', 'rejected'])

  await source.close()
  await (await openStored(path)).close()
})

async function* failingChunks(): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1)
  throw new Error('broken')
}

test.after(() => folder.remove())

test.run()
