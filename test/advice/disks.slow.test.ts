// Follows the advice for damaged and lost data directories, most of which is in docs/operate/incidents.md.

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { backUp } from '@quorate/storage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { findNewest, Hosts, quorate } from './hosts.test-support.ts'

/** Stops a node, and corrupts the row `first` in its log so that the node no longer starts. */
async function damage(hosts: Hosts, nodeid: number): Promise<void> {
  await hosts.stop([nodeid])

  const entries = readdirSync(hosts.directory(nodeid), { recursive: true, withFileTypes: true })
  for (const file of entries.filter((entry) => entry.isFile())) {
    const path = join(file.parentPath, file.name)
    writeFileSync(path, readFileSync(path, 'latin1').replace('first', 'fir5t'), 'latin1')
  }

  is(await hosts.start([nodeid]).catch(({ code }) => code), 'Malformed')
}

test('voters with damaged directories are reset, one at a time', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('first')

  for (const nodeid of [1, 2, 3]) {
    await damage(hosts, nodeid)
    await hosts.reset([nodeid])
    await hosts.replica(nodeid).ready()
  }

  await hosts.assertRows(['first'])
})

test('a single voter with a damaged directory restores a backup', async () => {
  await using hosts = new Hosts([1])
  await hosts.start()
  await hosts.add('first')
  const file = hosts.unusedPath()
  await backUp(hosts.replica(1), file)
  await damage(hosts, 1)

  hosts.moveAway()
  await hosts.restore(file)
  await hosts.start()

  await hosts.assertRows(['first'])
})

test("a single voter with a damaged directory restores a learner's data", async () => {
  await using hosts = new Hosts([1, 2], { voters: [1] })
  await hosts.start([1])
  await hosts.start([2], { role: 'learner' })
  await hosts.add('first')
  await damage(hosts, 1)

  await hosts.stop()
  const file = await hosts.backUp(hosts.directory(2))
  hosts.moveAway()
  await hosts.restore(file)
  await hosts.start([1])
  await hosts.start([2], { role: 'learner' })

  await hosts.assertRows(['first'])
})

test('with votequorum, a running voter refills a damaged directory', async () => {
  await using hosts = new Hosts([1, 2], { policy: 'votequorum' })
  await hosts.start()
  await hosts.add('first')
  await damage(hosts, 1)

  await hosts.reset([1])

  await hosts.assertRows(['first'])
})

test('with votequorum, damage on the voter that stopped last needs a recovery', async () => {
  await using hosts = new Hosts([1, 2], { policy: 'votequorum' })
  await hosts.start()
  await hosts.add('first')
  await hosts.stop([2])
  await damage(hosts, 1)

  await hosts.reset([1])
  await hosts.start([2])
  await hosts.waitForObstacle(2, 'lost-data')
  await hosts.recover(2)

  await hosts.assertRows(['first'])
})

test("if all voters are empty, the group is recovered from a learner's data", async () => {
  const voters = [1, 2, 3]
  await using hosts = new Hosts([...voters, 4], { voters })
  await hosts.start(voters)
  await hosts.start([4], { role: 'learner' })
  await hosts.add('first')

  await hosts.stop(voters)
  hosts.moveAway(voters)
  await hosts.start(voters)

  // No voter is missing, so only the learner's data from the earlier group can block the bootstrap.
  const reportsEarlierGroup = (nodeid: number): boolean => {
    const { obstacle } = hosts.replica(nodeid).status
    return obstacle?.reason === 'bootstrap' && obstacle.missing.length === 0
  }
  await waitUntil(() => [...voters, 4].some(reportsEarlierGroup))

  // All nodes must list the learner as a voter first, and it must reopen as one.
  const listed = { voters: [...voters, 4] }
  await hosts.stop()
  await hosts.start(voters, listed)
  await hosts.recover(4, listed)

  await hosts.assertRows(['first'])
})

test('after the loss of a majority, the newest remaining directory is restored', async () => {
  await using hosts = new Hosts([1, 2, 3, 4, 5])
  await hosts.start()
  await hosts.add('first')
  await hosts.stop([1])
  await hosts.add('second')
  await hosts.stop()
  hosts.moveAway([3, 4, 5])

  const newest = await findNewest(hosts.moveAway([1, 2]))
  await hosts.restore(await hosts.backUp(newest))
  await hosts.start()

  await hosts.assertRows(['first', 'second'])
})

test('a restore is undone, although the node that stopped last was behind', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('first')
  const file = hosts.unusedPath()
  await backUp(hosts.replica(1), file)

  await hosts.stop([1])
  await hosts.add('second')
  await hosts.stop()
  await hosts.start([1])
  await hosts.waitForObstacle(1, 'no-quorum')
  await hosts.stop()

  const oldDirectories = hosts.moveAway()
  await hosts.restore(file)
  await hosts.start()
  await hosts.assertRows(['first'])

  const undoFile = await hosts.backUp(await findNewest(oldDirectories))
  await hosts.stop()
  hosts.moveAway()
  await hosts.restore(undoFile)
  await hosts.start()

  await hosts.assertRows(['first', 'second'])
})

test('the state before a destructive command is found in the log, and restored', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  for (const row of ['first', 'destructive', 'later']) await hosts.add(row)
  await hosts.stop()
  const [directory = ''] = hosts.moveAway()

  // Each line of the log starts with the index of its entry.
  const log = await quorate('log', directory)
  const index = Number(/^ *(\d+) .*destructive/m.exec(log)?.[1])
  const file = hosts.unusedPath()
  await quorate('backup', file, '--storage', directory, '--to', `${index - 1}`)
  await hosts.restore(file)
  await hosts.start()

  await hosts.assertRows(['first'])
})

/** Starts a restore in another process, which is killed after it wrote the first part of the data. */
function killDuringRestore(file: string, directory: string): void {
  const script = `
    import { openBackup, restore } from '@quorate/storage'
    const { stored } = await openBackup(process.argv[1])
    await restore(stored, process.argv[2], {}, { progress: () => process.kill(process.pid, 'SIGKILL') })`
  const args = [...process.execArgv, '--input-type=module', '--eval', script, file, directory]

  const { signal, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  is(signal, 'SIGKILL', stderr)
}

test('a killed restore is repeated after its directory is deleted', async () => {
  await using hosts = new Hosts()
  await hosts.start()
  await hosts.add('first')
  const file = hosts.unusedPath()
  await backUp(hosts.replica(1), file)
  await hosts.stop()
  hosts.moveAway()

  killDuringRestore(file, hosts.directory(1))
  is(await hosts.start([1]).catch(({ code }) => code), 'BadOption')
  match(`${await hosts.restore(file).catch(String)}`, 'is not empty')

  rmSync(hosts.directory(1), { recursive: true })
  await hosts.restore(file)
  await hosts.start()

  await hosts.assertRows(['first'])
})

test.run()
