// Runs the storage commands of `quorate` on directories that replicas have written, and on their backups. The
// commands must show what the replicas did, and restored groups must work.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { backUp, openStorage } from '@quorate/storage'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { stock } from '../support/programs/stock.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'

const test = suite('storage commands of the CLI')
const main = 'services/quorate/src/main.ts'
const machine = 'test/support/programs/stock.ts'
const folder = temporaryFolder('program')

type Stock = Replica<typeof stock>

const voters = [1, 2, 3]

async function open(
  prefix: string,
  limits: Parameters<typeof openReplica>[0]['limits'] = {},
): Promise<Stock[]> {
  const network = new MemoryNetwork({ nodes: voters })
  const replicas = voters.map(async (nodeid) =>
    openReplica({
      machine: stock,
      group: 'stock',
      voters,
      limits,
      transport: network.node(nodeid),
      storage: await openStorage({ path: directory(nodeid, prefix) }),
    }),
  )

  const opened = await Promise.all(replicas)
  await Promise.all(opened.map((replica) => replica.ready()))
  return opened
}

const directory = (nodeid: number, prefix: string): string => join(folder, `${prefix}-${nodeid}`)
const close = (replicas: readonly Stock[]) => Promise.all(replicas.map((replica) => replica.close()))

/**
 * Arguments that run `quorate` from its source, so that `quorate` and `machine` import the same
 * `@quorate/core`.
 */
const argv = (...args: string[]): string[] => [
  '--import',
  'tsx',
  '--conditions=@quorate/source',
  main,
  ...args,
]

async function cli(...args: string[]) {
  const child = spawn(process.execPath, argv(...args))
  const output = { stdout: '', stderr: '' }

  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] += text
    })
  }

  const [code] = await once(child, 'close')
  return { code, ...output }
}

async function runSuccessfully(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await cli(...args)
  equal([code, stderr], [0, ''])
  return stdout
}

const runJson = async (...args: string[]) => JSON.parse(await runSuccessfully(...args, '--json'))

/** States that a replica has reported to a subscriber, by index. */
const history = new Map<number, unknown>()

/** Returns the state at an index. Entries without a command do not change it. */
const stateAt = (index: number): unknown =>
  history.get(Math.max(...[...history.keys()].filter((reportedIndex) => reportedIndex <= index)))

/** Returns all files in the directory, except the lock. */
const readFiles = (path: string): unknown =>
  readdirSync(path, { recursive: true, encoding: 'utf8' })
    .filter((name) => !name.startsWith('lock') && statSync(join(path, name)).isFile())
    .map((name) => [name, statSync(join(path, name)).mtimeMs, readFileSync(join(path, name))])

test('replicas can be backed up while they write', async () => {
  const replicas = await open('a', { logBytesMax: 2000, retainedEntriesMax: 1, retainedBytesMax: 1 })
  const [first] = replicas as [Stock]
  first.subscribe(
    (state) => state,
    (state) => history.set(first.status.applied, [...state.items]),
  )

  for (let i = 0; i < 60; i++) await replicas[i % 3]?.submit.put({ name: `item ${i % 20}`, count: i })
  const { index } = await backUp(first, join(folder, 'online.backup'))

  equal(index, first.status.applied)

  await close(replicas)
})

test('inspect, log and replay show what happened, and change nothing', async () => {
  const path = directory(1, 'a')
  const before = readFiles(path)

  const { snapshot, log, record } = await runJson('inspect', path)
  ok(snapshot.index > 0 && log.last >= 61)

  const lines = (await runSuccessfully('log', path)).trim().split('\n')
  is(lines.length, log.entries)
  match(
    lines.at(-1) ?? '',
    /commands node 3, session \d+, number 20: put\(\{ name: 'item 19', count: 59 \}\)$/,
  )

  for (const to of [snapshot.index, Math.floor((snapshot.index + log.last) / 2), record.commit]) {
    const { index, state } = await runJson('replay', path, '--machine', machine, '--to', String(to))
    equal([index, state.items.$table], [to, stateAt(to)])
  }

  equal(readFiles(path), before)
})

test('the disk of one replica and a backup of another have the same digest at the same index', async () => {
  const { index, digest } = await runJson('replay', join(folder, 'online.backup'), '--machine', machine)
  const toIndex = ['--to', String(index)]

  is((await runJson('replay', directory(3, 'a'), '--machine', machine, ...toIndex)).digest, digest)
})

test('a new group can start from a restored backup', async () => {
  const backup = join(folder, 'a.backup')

  await runSuccessfully('backup', backup, '--storage', directory(2, 'a'))
  match(await runSuccessfully('restore', backup, directory(1, 'b'), '--node', '1'), /new group id/)

  const replicas = await open('b')
  const last = stateAt(Number.POSITIVE_INFINITY)
  for (const replica of replicas) equal(await replica.read(({ items }) => [...items]), last)
  // `put` returns the number of items, and the backup had 20.
  is(await replicas[2]?.submit.put({ name: 'new', count: 1 }), 21)

  await close(replicas)
})

test('inspect rejects a directory that a replica uses, and names the process to stop', async () => {
  const replicas = await open('b')

  const { code, stderr } = await cli('inspect', directory(1, 'b'))

  is(code, 1)
  match(stderr, new RegExp(`is in use by process ${process.pid}; stop that replica first`))

  await close(replicas)
})

test('a failure to write the output is reported in one line', async () => {
  const full = openSync('/dev/full', 'w')
  const child = spawn(process.execPath, argv('log', directory(1, 'a')), { stdio: ['ignore', full, 'pipe'] })

  closeSync(full)
  const [problems, [code]] = await Promise.all([text(child.stderr as Readable), once(child, 'close')])

  // One line of output, and exit code 1.
  equal([problems.match(/\n/g)?.length, code], [1, 1])
  match(problems, /^The output could not be written: ENOSPC/)
})

test('the CLI exits quietly if its output is closed, and with code 2 on invalid arguments', async () => {
  const child = spawn(process.execPath, argv('log', directory(1, 'a')))

  child.stdout.destroy()
  let problems = ''
  child.stderr.on('data', (text) => {
    problems += text
  })

  // 141 is 128 + SIGPIPE.
  equal([await once(child, 'close'), problems], [[141, null], ''])
  is((await cli('log')).code, 2)
  match((await cli('--help')).stdout, /^Usage: quorate /)
})

test.run()
