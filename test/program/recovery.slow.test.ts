// Tests `quorate recover` and `quorate reset` on data directories. test/advice follows the procedures that use
// them, and test/deploy runs them on installed services.

import { execFile } from 'node:child_process'
import {
  chownSync,
  cpSync,
  existsSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { program } from '@quorate/test-support/service-process'
import { nobodyId } from '@quorate/test-support/switch-user'
import { test } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { finish } from '../../services/quorate/src/program.test-support.ts'
import { Hosts, quorate, recoverDirectory, resetDirectory } from '../advice/hosts.test-support.ts'

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log('The tests of recover and reset in foreign directories are skipped. They need root.')
const rootTest = isRoot ? test : test.skip

const commands = { recover: ['recover', '--unchecked'], reset: ['reset'] }

/** Returns three stopped hosts that have the row `first`. */
async function openStoppedHosts(...options: ConstructorParameters<typeof Hosts>): Promise<Hosts> {
  const hosts = new Hosts(...options)
  await hosts.start()
  await hosts.add('first')
  await hosts.stop()
  return hosts
}

const inspect = async (directory: string) => JSON.parse(await quorate('inspect', directory, '--json'))

function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name))
}

/** Returns the names and contents of everything in a directory but its lock, or `null` if it is missing. */
function captureFiles(directory: string): string[][] | null {
  if (!existsSync(directory)) return null

  return listFiles(directory)
    .filter((path) => !path.startsWith(join(directory, 'lock')))
    .map((path) => [path, statSync(path).isFile() ? readFileSync(path, 'base64') : ''])
}

/** Runs a command that must fail without changing the directory. `expected` matches `EXIT CODE: MESSAGE`. */
async function assertRejected(directory: string, args: readonly string[], expected: RegExp): Promise<void> {
  const before = JSON.stringify(captureFiles(directory))
  const { code, out, problems } = await finish(...args, '--storage', directory)

  match(`${code}: ${problems}`, expected, `${args}: ${code}: ${problems}`)
  equal(out, [])
  ok(JSON.stringify(captureFiles(directory)) === before, `${args} has changed the directory`)
}

test('the help of both commands warns about their risks', async () => {
  match(await quorate('recover', '--help'), /CONFIRMED CHANGES ARE LOST.*"quorate reset"/s)
  match(await quorate('reset', '--help'), /one\s+voter at a time.*Never reset\s+the only voter/s)
})

test('without --yes, or a recovery without --unchecked, nothing changes', async () => {
  await using hosts = await openStoppedHosts()
  const directory = hosts.directory(1)
  const { log } = await inspect(directory)

  await assertRejected(directory, commands.recover, new RegExp(`^1: .*ends at entry ${log.last}\\b.*--yes`))
  await assertRejected(directory, commands.reset, /^1: .*Nothing was reset.*--yes/)
  await assertRejected(directory, ['recover', '--yes'], /^2: .*--unchecked/)
})

test('recover keeps the log and the origin, and prints where the group continues', async () => {
  await using hosts = await openStoppedHosts()
  const directory = hosts.directory(1)
  const before = await inspect(directory)
  const args = [...commands.recover, '--yes', '--storage', directory]

  equal(JSON.parse(await quorate(...args, '--json')), {
    index: before.log.last,
    voters: { nodeids: [1], policy: 'majority' },
  })
  const after = await inspect(directory)
  equal([after.log, after.record.group.origin], [before.log, before.record.group.origin])
  match(await quorate('inspect', directory), /^recovered +\d{4}-/m)

  // An operator who is unsure whether the command has finished may repeat it.
  match(await quorate(...args), new RegExp(`after entry ${before.log.last} .*Voters: 1\\.\n.*quorate reset`))
  await hosts.start([1])
  await hosts.assertRows(['first'])
})

test('--voters needs the policy votequorum, and must include the node', async () => {
  await using majority = await openStoppedHosts()
  await using votequorum = await openStoppedHosts([1, 2], { policy: 'votequorum' })
  const withVoters = (voters: string) => [...commands.recover, '--yes', `--voters=${voters}`]

  await assertRejected(majority.directory(1), withVoters('1'), /^[12]: .*votequorum/)
  await assertRejected(votequorum.directory(1), withVoters('2,3'), /^[12]: .*not among the voters/)
  await assertRejected(votequorum.directory(1), withVoters('1,x'), /^2: /)

  await recoverDirectory(votequorum.directory(1), '--voters=3,1')
  equal((await inspect(votequorum.directory(1))).record.voters, { nodeids: [1, 3], policy: 'votequorum' })
})

test('inspect, log and backup read the data of a replaced node after its reset', async () => {
  await using hosts = await openStoppedHosts()
  await hosts.start([2, 3])
  await hosts.add('second')
  await hosts.recover(1)
  await hosts.waitForObstacle(2, 'replaced')
  await hosts.stop()

  const oldData = await resetDirectory(hosts.directory(2))
  is(dirname(oldData), hosts.directory(2))

  // The old data is readable while the node runs again.
  await hosts.start([1, 2])
  await hosts.assertRows(['first'])
  match(await quorate('inspect', oldData), /^replaced +by a group that was recovered at \d{4}-/m)
  match(await quorate('log', oldData), 'second')
  const file = await hosts.backUp(oldData)

  await hosts.stop()
  for (const nodeid of [1, 2, 3]) await resetDirectory(hosts.directory(nodeid))
  await hosts.restore(file)
  await hosts.start()
  await hosts.assertRows(['first', 'second'])
})

test('reset prints where the data is, or that there was none', async () => {
  await using hosts = await openStoppedHosts()
  const args = ['reset', '--yes', '--storage', hosts.directory(1)]

  match(await quorate(...args), `The old data is in ${hosts.directory(1)}/old-`)
  match(await quorate(...args), 'already empty')
  equal(JSON.parse(await quorate(...args, '--json')), { oldData: null })
})

test("both commands reject a running node's directory", async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('first')

  for (const args of Object.values(commands)) {
    const { code, problems } = await finish(...args, '--yes', '--storage', hosts.directory(1))
    match(`${code}: ${problems}`, /^1: .* is open in this process.*stop/)
  }

  await hosts.stop()
  is((await inspect(hosts.directory(1))).record.group.startedMs, 0)
  await hosts.start()
  await hosts.assertRows(['first'])
})

test('both commands reject a path that is missing, or is no data directory', async () => {
  const hosts = new Hosts()
  const unrelated = hosts.unusedPath()
  mkdirSync(unrelated)
  writeFileSync(join(unrelated, 'notes'), '')

  for (const args of Object.values(commands)) {
    for (const path of [hosts.unusedPath(), unrelated]) {
      await assertRejected(path, [...args, '--yes'], /^1: .*give the directory in which a node keeps/)
    }
  }
  equal(readdirSync(unrelated), ['notes'])
})

test('an empty --storage is rejected, and does not stand for the working directory', async () => {
  await using hosts = await openStoppedHosts()
  const workingDirectory = process.cwd()
  using _ = { [Symbol.dispose]: () => process.chdir(workingDirectory) }
  process.chdir(hosts.directory(1))

  for (const args of Object.values(commands)) is((await finish(...args, '--yes', '--storage', '')).code, 2)
})

test("recover rejects a directory without the group's data", async () => {
  await using hosts = new Hosts()
  await hosts.start([1])
  await hosts.waitForObstacle(1, 'bootstrap')
  await hosts.stop()
  const directory = hosts.directory(1)

  await assertRejected(directory, [...commands.recover, '--yes'], /^1: .*does not have the group's data/)
  await resetDirectory(directory)
  await assertRejected(directory, [...commands.recover, '--yes'], /^1: .*holds no storage/)
})

test('a damaged directory cannot be recovered, but can be reset', async () => {
  await using hosts = await openStoppedHosts()
  const directory = hosts.directory(1)
  for (const path of listFiles(directory).filter((file) => statSync(file).isFile())) {
    writeFileSync(path, readFileSync(path, 'latin1').replace('first', 'fir5t'), 'latin1')
  }

  await assertRejected(directory, [...commands.recover, '--yes'], /^1: .*is damaged/)

  await hosts.reset([1])
  await hosts.start([2, 3])
  await hosts.assertRows(['first'])
})

test('without an installed service, both commands explain --storage', async () => {
  // Without `--yes`, this changes nothing even on a developer's host that has the package.
  for (const name of Object.keys(commands)) {
    const { code, problems } = await finish(name)
    is(code, 1)
    if (!existsSync('/lib/systemd/system/quorate.service')) match(`${problems}`, /not installed.*--storage/)
  }
})

rootTest(
  'root is rejected if another user owns the directory, a folder above it, or anything in it',
  async () => {
    await using hosts = await openStoppedHosts()
    const directory = hosts.directory(1)

    const assertBothRejected = async (path: string): Promise<void> => {
      for (const args of Object.values(commands)) {
        await assertRejected(path, [...args, '--yes'], /^1: .*belongs to user 65534.*runuser/)
      }
    }

    for (const path of [dirname(directory), directory, ...listFiles(directory)]) {
      chownSync(path, nobodyId, nobodyId)
      await assertBothRejected(directory)
      chownSync(path, 0, 0)
    }

    const link = hosts.unusedPath()
    symlinkSync(directory, link)
    lchownSync(link, nobodyId, nobodyId)
    await assertBothRejected(link)
  },
)

const killer = new URL('../support/programs/kill-at-step.ts', import.meta.url).href

/** Runs a command in another process, which is killed before this change. Returns false if it finished. */
function runUntilStep(args: readonly string[], directory: string, step: number): Promise<boolean> {
  const argv = [...process.execArgv, '--import', killer, program, ...args, '--yes', '--storage', directory]
  const env = { ...process.env, KILL_IN: directory, KILL_AT_STEP: `${step}` }

  return new Promise((resolve, reject) => {
    execFile(process.execPath, argv, { env }, (error) => {
      if (error === null || error.signal === 'SIGKILL') resolve(error !== null)
      else reject(error)
    })
  })
}

/**
 * Kills a command on node 1 before each of its changes in turn, each time on a fresh copy of the hosts.
 * Returns the outcomes that `check` saw, in their order.
 */
async function killAtEachStep(
  args: readonly string[],
  check: (hosts: Hosts) => Promise<string>,
): Promise<string[]> {
  await using original = await openStoppedHosts()
  const outcomes = new Set<string>()

  for (let step = 1; ; step++) {
    await using hosts = new Hosts()
    for (const nodeid of [1, 2, 3]) {
      cpSync(original.directory(nodeid), hosts.directory(nodeid), { recursive: true })
    }

    const wasKilled = await runUntilStep(args, hosts.directory(1), step)
    if (!wasKilled) return [...outcomes]
    outcomes.add(await check(hosts))
  }
}

test('a recover that is killed at any step leaves the old group or the new one, with all data', async () => {
  const outcomes = await killAtEachStep(commands.recover, async (hosts) => {
    await hosts.start([1])
    const isRecovered = hosts.replica(1).status.voters.nodeids.length === 1
    if (!isRecovered) await hosts.start([2, 3])

    await hosts.assertRows(['first'])
    return isRecovered ? 'recovered' : 'unchanged'
  })

  equal(outcomes, ['unchanged', 'recovered'])
})

test('a reset that is killed at any step leaves a directory that opens, with the data in one place', async () => {
  const outcomes = await killAtEachStep(commands.reset, async (hosts) => {
    const directory = hosts.directory(1)
    const [place, ...otherPlaces] = listFiles(directory).filter((path) => path.endsWith('/storage'))
    not.ok(otherPlaces.length)
    match(await quorate('log', dirname(`${place}`)), 'first')

    await hosts.start()
    await hosts.assertRows(['first'])
    return dirname(`${place}`) === directory ? 'unchanged' : 'moved'
  })

  equal(outcomes, ['unchanged', 'moved'])
})

test.run()
