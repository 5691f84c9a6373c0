// `npm run golden`: records the golden files of this version (docs/operations/compatibility.md).

import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stateAtEnd } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { backUp, readStorage } from '@quorate/storage'
import { openBackup } from '@quorate/storage/internal'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { service } from '../src/serve.ts'
import { version } from '../src/version.ts'
import { exerciseServices, findUnrecorded } from './activity.ts'
import { recordLearner } from './exchange.ts'
import { openGroup, summarize, summarizeStorage, token, voters } from './group.ts'

/** Uses all services, while a learner joins. Returns the learner's events, and the state that it reaches. */
async function runGroup(dataDirectories: string, backup: string) {
  await using group = await openGroup(dataDirectories)
  const { network, nodes, store } = group
  const stop = new AbortController()
  // The voters store snapshots early, and retain so few entries that the learner needs a snapshot, too.
  for (const { replica } of nodes) replica.admin.tune({ limits: { logBytesMax: 1, retainedEntriesMax: 2 } })
  await nodes[0].service.identities.addToken('ann', token, { role: 'operator' })
  await store.put('text', 'grüße')
  await store.put('bytes', Uint8Array.of(0, 255))
  await exerciseServices(group, 'a/', stop.signal)

  const learner = await recordLearner(network.node(4))
  await learner.replica.ready()
  // The same work again stays in the log.
  for (const { replica } of nodes) replica.admin.tune({ limits: { logBytesMax: 2 ** 20 } })
  await exerciseServices(group, 'b/', stop.signal)

  await backUp(nodes[0].replica, backup)
  await learner.replica.read(() => {})
  const exchange = await learner.finish()
  stop.abort()
  return { lines: learner.lines, exchange }
}

/** @throws {Error} a table or a command is not recorded, so that no test would notice a change of it */
async function checkComplete(dataDirectories: string, backup: string): Promise<void> {
  await using reader = await readStorage(join(dataDirectories, '1'))
  const { stored, close } = await openBackup(backup)
  const { state } = await stateAtEnd(service.machine, stored).finally(close)
  const unrecorded = findUnrecorded(state, (await reader.load()) as Stored)
  if (unrecorded.length > 0) throw new Error(`Let golden/activity.ts use these: ${unrecorded.join(', ')}`)
}

async function record(target: string): Promise<void> {
  if (existsSync(target)) {
    throw new UsageError(`${target} exists. If this version is not released yet, remove the folder first.`)
  }
  const dataDirectories = temporaryFolder('golden')
  const backupFile = join(dataDirectories, 'backup')
  const { lines, exchange } = await runGroup(dataDirectories, backupFile)
  await checkComplete(dataDirectories, backupFile)
  cpSync(backupFile, join(target, 'backup'))
  writeFileSync(join(target, 'exchange.jsonl'), `${lines.join('\n')}\n`)
  // Segments are 4 MiB of mostly zeros, so the data directories are compressed.
  const folders = voters.map((nodeid) => `${nodeid}/storage`)
  const anonymous = ['--owner=0', '--group=0', '--numeric-owner']
  execFileSync('tar', [
    '-czf',
    join(target, 'storages.tar.gz'),
    ...anonymous,
    '-C',
    dataDirectories,
    ...folders,
  ])

  const { stored, close } = await openBackup(backupFile)
  const storage = await summarizeStorage(dataDirectories)
  const backup = await summarize(stored).finally(close)
  writeFileSync(join(target, 'states.json'), `${JSON.stringify({ storage, backup, exchange }, null, 2)}\n`)
  console.log(target)
}

const cli = createCli(
  'npm run golden --',
  'Records the data directories, a backup and the messages of a group of this version. Later versions must open them.',
).action(() => record(fileURLToPath(new URL(version, import.meta.url))))

await main(cli)
