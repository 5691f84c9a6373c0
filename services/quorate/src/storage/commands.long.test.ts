// Output and exit codes of the storage commands. test/storage/quorate-storage-commands.long.test.ts runs them
// as processes.

import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { MemoryNetwork } from '@quorate/core'
import { openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { note, smallLog, TestFolder } from '@quorate/test-support/ledger'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { putKey } from '../kv/keys.test-support.ts'
import { finish } from '../program.test-support.ts'
import { service } from '../serve.ts'

const test = suite('storage commands')
const folder = new TestFolder()
const machine = fileURLToPath(new URL('../../../../test/support/ledger.ts', import.meta.url))

await folder.runGroup('', {}, async (replicas) => {
  await replicas[0]?.submit.later({ word: 'x', afterMs: 3_600_000 })
  await note(replicas, 'a', 6)
})
await folder.runGroup('-small', { limits: smallLog }, async (replicas) => {
  await note(replicas, 'a', 6)
  // Snapshots are written in the background, and the tests need one that makes index 1 too old.
  while ((replicas[0]?.status.stored?.snapshot ?? 0) < 2) await note(replicas, 'b', 1)
})

const full = folder.storage(1)
const small = folder.storage(1, '-small')

/** Runs a command that must succeed. Returns its output. */
async function succeeds(...args: string[]): Promise<string> {
  const { code, out, problems } = await finish(...args)
  equal([code, problems], [0, []])
  return out.join('\n')
}

async function fails(expected: RegExp, ...args: string[]): Promise<void> {
  const { code, out, problems } = await finish(...args)
  equal([code, out, problems.length], [1, [], 1])
  match(problems[0] ?? '', expected)
}

test("inspect prints a data directory's owner, promises and contents", async () => {
  const text = await succeeds('inspect', small)

  for (const line of [
    /^replica +of group 'ledger' on node 1, machine 'ledger'$/m,
    /^group id +(\d+)\norigin +\1$/m,
    /^recovered +never$/m,
    /^voters +1, 2, 3 by majority$/m,
    /^promised +\d+\.1$/m,
    /^epoch +\d+\.1, of 1:\d+, 2:\d+, 3:\d+$/m,
    /^blank +no$/m,
    /^snapshot +after entry \d+, [\d,]+ bytes$/m,
    /^log +\d+ to \d+: \d entr/m,
    /^on disk +[\d,]+ bytes$/m,
  ]) {
    match(text, line)
  }

  const info = JSON.parse(await succeeds('inspect', full, '--json'))
  equal([info.snapshot, info.log.first, info.log.last], [null, 1, info.log.entries])
  equal([info.owner.nodeid, info.archives, info.digest], [1, [], null])
})

test('log prints one line for each entry, and marks those that are not known to be committed', async () => {
  const lines = (await succeeds('log', full)).split('\n')

  const view = /^1 {3}\S+ view \d+\.1, participants 1:\d+, 2:\d+, 3:\d+; members .*; protocol 5, machine 1$/
  match(lines.find((line) => line.includes(' view ')) ?? '', view)

  const noteLine = lines.find((line) => line.includes("note('a1')")) ?? ''
  match(noteLine, /^\d+ [ ?] 20\d\d-\S+Z commands node 2, session \d+, number 1: note\('a1'\)$/)
  ok(lines.some((line) => line.includes("later({ word: 'x', afterMs: 3600000 })")))

  const info = JSON.parse(await succeeds('inspect', full, '--json'))
  const unknown = lines.filter((line) => /^\d+ \?/.test(line)).length
  is(unknown, info.log.last - info.record.commit)
  equal((await succeeds('log', full, '--from', '2', '--to', '3')).split('\n'), lines.slice(1, 3))

  const { last } = info.log
  const range = new RegExp(`no such entry: this log has entries 1 to ${last}$`)
  await fails(range, 'log', full, '--from', `${last + 1}`)
})

test('log prints how many commands of an entry it omits', async () => {
  await folder.runGroup('-many', { voters: [1] }, async ([replica]) => {
    await Promise.all(Array.from({ length: 50 }, (_, i) => replica?.submit.note(`m${i}`)))
  })

  const lines = (await succeeds('log', folder.storage(1, '-many'))).split('\n')

  const shown = lines.join('').match(/note\(/g)?.length ?? 0
  const omitted = lines.reduce((sum, line) => sum + Number(/; … (\d+) more$/.exec(line)?.[1] ?? 0), 0)
  ok(omitted > 0)
  is(shown + omitted, 50)
})

test('log --json names the node of each command, even if the log has no VIEW entry', async () => {
  const lines = (await succeeds('log', small, '--json')).split('\n').map((line) => JSON.parse(line))
  for (const { index, nodeid, commands, committed } of lines) {
    ok(index > 1 && [1, 2, 3].includes(nodeid) && typeof committed === 'boolean')
    equal(Object.keys(commands[0]), ['name', 'input'])
  }
})

test('replay prints the state at an index, including bytes, maps and tables', async () => {
  const { log, record } = JSON.parse(await succeeds('inspect', full, '--json'))

  const text = await succeeds('replay', full, '--machine', machine, '--to', String(log.last))
  match(text, new RegExp(`^index ${log.last}, digest \\d+, time 20\\S+Z, version 1\n`))
  match(text, /words: \[ 'a0', 'a1', 'a2', 'a3', 'a4', 'a5' \]/)
  match(text, /marks: Map\(6\) \{ 'a0' => 1/)
  match(text, /rows: Map\(6\) \{\s+'a0' => \{ word: 'a0' \}/)

  // 6135 is the last word, 'a5', in hex.
  match(text, /last: bytes\(2\) 6135/)

  const { state, index } = JSON.parse(await succeeds('replay', full, '--machine', machine, '--json'))
  is(index, record.commit)
  equal(state.marks.$map[0], ['a0', 1])
  equal(state.rows.$table[1], ['a1', { word: 'a1' }])
  match(state.last.$bytes, /^613\d$/)
})

test('replay fails if the index or the machine does not exist', async () => {
  const { snapshot, log } = JSON.parse(await succeeds('inspect', small, '--json'))
  const replayTo = (index: number) => ['replay', small, '--machine', machine, '--to', String(index)]

  const oldest = new RegExp(`index 1 is too old: the oldest state available is ${snapshot.index}`)
  await fails(oldest, ...replayTo(1))

  await succeeds(...replayTo(snapshot.index))
  await fails(/index \d+ is beyond the log: its last entry is \d+/, ...replayTo(log.last + 1))

  const writeModule = (name: string, content: string): string => {
    writeFileSync(folder.file(name), content)
    return folder.file(name)
  }
  const none = writeModule('none.mjs', 'export const a = 1')
  const bad = writeModule('bad.mjs', 'throw new Error("oh")')
  const replayWith = (module: string) => ['replay', full, '--machine', module]
  await fails(/none.mjs exports no machine\. Export the result of defineMachine/, ...replayWith(none))
  await fails(/absent.mjs does not exist/, ...replayWith(folder.file('absent.mjs')))
  await fails(/could not be loaded: oh/, ...replayWith(bad))

  const misspelt = writeModule('misspelt.mjs', "import { raedFile } from 'node:fs'")
  await fails(/an export named 'raedFile'$/, ...replayWith(misspelt))
  for (const content of ['export const a = 1', "import 'node:fs'"]) {
    await fails(/It must be an ES module/, ...replayWith(writeModule(`${content.slice(0, 6)}.cjs`, content)))
  }
  await fails(/has no machine 'x'\. Use --export ledger/, ...replayWith(machine), '--export', 'x')
})

test('without --machine, replay uses the machine of quorate serve', async () => {
  const path = join(folder.path, 'own')
  const network = new MemoryNetwork({ nodes: [1] })
  const node = await openNode(service, {
    group: 'quorate',
    transport: network.node(1),
    voters: [1],
    storage: await openStorage({ path: path }),
    log: null,
  })

  await putKey(node.replica.part('store'), 'a', '1')
  await node.close()
  match(await succeeds('replay', path), /keys: Map\(1\) \{ 'a' =>/)

  const other = await finish('replay', full)
  is(other.code, 2)
  match(other.problems[0] ?? '', /machine 'ledger'.*--machine/)
})

test('a machine with a different name or version is rejected', async () => {
  const other = fileURLToPath(new URL('other-machines.test-support.ts', import.meta.url))
  const replayWith = (name: string) => ['replay', full, '--machine', other, '--export', name]

  await fails(/belongs to the machine 'ledger', not to 'other'/, ...replayWith('other'))
  await fails(/has version 1, but this build has version 4 .*First upgrade/, ...replayWith('newer'))
  await fails(/as its default export\. Use --export newer or other/, 'replay', full, '--machine', other)
})

test('a data directory can be backed up and restored', async () => {
  const file = folder.file('one.backup')

  match(
    await succeeds('backup', file, '--storage', full),
    /one\.backup: [\d,]+ bytes, .* entry \d+\nsha256 [0-9a-f]{64}$/,
  )

  const { digest } = JSON.parse(await succeeds('inspect', file, '--json'))
  match(await succeeds('inspect', file), new RegExp(`^sha256 +${digest}$`, 'm'))
  is(await succeeds('log', file), await succeeds('log', full))
  is(
    await succeeds('replay', file, '--machine', machine),
    await succeeds('replay', full, '--machine', machine),
  )

  await fails(/one\.backup exists/, 'backup', file, '--storage', full)
  for (const within of ['day.backup', 'storage/day.backup']) {
    await fails(/belongs to the storage of a replica/, 'backup', join(full, within), '--storage', full)
  }
  await fails(
    /nothing to back up: the log is empty, or --to is 0/,
    'backup',
    folder.file('none'),
    '--storage',
    full,
    '--to',
    '0',
  )

  const to = folder.file('restored')
  const output = await succeeds('restore', file, to, '--voters', '4,5', '--node', '5', '--group', 'g')
  match(output, /of group 'g' on node 5, .*\nnew group id \d+\nvoters 4, 5 by majority\n/)
  match(
    output,
    /one with an empty data directory on each other node \(4\).*Never start a replica of the old group/,
  )
  match(output, /revoked after this backup are valid again/)

  const { record, log } = JSON.parse(await succeeds('inspect', to, '--json'))
  equal([record.commit, record.certain, record.blank], [log.last, log.last, false])
  await fails(/is not empty\. Choose another directory/, 'restore', file, to)
  await fails(/is not a backup/, 'restore', machine, folder.file('x'))
})

test('archives can be read', async () => {
  await folder.runGroup('-archive', {}, (replicas) => note(replicas, 'old', 2))
  const path = folder.storage(1, '-archive')
  const storage = await openStorage({ path })
  const stored = await storage.load()
  ok(stored)

  const { owner, record } = stored
  await new Promise<void>((resolve) => storage.write({ archive: true, owner, record }, () => resolve()))
  await storage.close()

  match(await succeeds('inspect', path), /^archive 1 +committed up to \d+, log up to \d+$/m)
  match(await succeeds('inspect', path), /^log +no entry after 0$/m)
  match(await succeeds('log', path, '--archive', '1'), /note\('old1'\)/)

  await succeeds('backup', folder.file('archive.backup'), '--storage', path, '--archive', '1')
  match(await succeeds('log', folder.file('archive.backup')), /note\('old1'\)/)
  await fails(/has no archive 2\. The highest archive number is 1/, 'log', path, '--archive', '2')
  await fails(/contains no archive/, 'inspect', full, '--archive', '1')
})

test('a missing or empty data directory is rejected', async () => {
  const path = folder.file('nowhere')

  await fails(/nowhere does not exist; give the directory/, 'inspect', path)
  ok(!readdirSync(folder.path).includes('nowhere'))

  await (await openStorage({ path })).close()
  await fails(/nowhere cannot be used: it is a directory, not a backup/, 'restore', path, folder.file('x'))
  await fails(/is a data directory to which no replica has written yet/, 'log', path)
})

for (const args of [
  [],
  ['inspect'],
  ['sing'],
  ['log', 'a', 'b'],
  ['log', 'a', '--loud'],
  ['log', 'a', '--from', 'one'],
  ['log', 'a', '--from', '4', '--to', '2'],
  ['restore', 'a', ''],
  ['inspect', 'a', '--to', '1'],
  ['backup'],
  ['backup', 'a', 'b'],
  ['backup', 'a', '--to', '0'],
  ['backup', 'a', '--archive', '1'],
  ['backup', 'a', '--storage', ''],
  ['backup', 'a', '--storage', 'b', '--url', 'http://127.0.0.1:1'],
  ['restore', 'a', 'b', '--voters', '1,'],
  ['restore', 'a', 'b', '--policy', 'some'],
]) {
  test(`invalid arguments exit with code 2 and an explanation: ${args.join(' ')}`, async () => {
    const { code, out, problems } = await finish(...args)
    equal([code, out], [2, []])
    match(problems.join('\n'), /^(Usage: quorate|.+\n(.+\n)*See quorate( \w+)? --help\.$)/)
  })
}

test('--help and --version succeed', async () => {
  match(await succeeds('--version'), /^\d+\.\d+\.\d+/)
  match(await succeeds('--help'), /^Usage: quorate .*backup .*inspect .*log .*replay .*restore /s)
  match(await succeeds('log', '--help'), /--from <n>/)
})

test.after(() => folder.remove())

test.run()
