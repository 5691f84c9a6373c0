// `npm run golden` records this version's golden files, which later versions must be able to read (see
// docs/reference/compatibility.md). It creates a folder named after the version, containing:
//
// - storages.tar.gz: the data directories of three voters
// - backup: a backup of their group
// - exchange.jsonl: the events that a learner received from them
// - states.json: the log index and state digest that each of these must produce
// - replica/: the data of a bare replica (replica/record.ts)
// - SHA256SUMS: the checksums that freeze these files (files.ts)

import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { stateAtEnd } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { backUp, openBackup, readStorage } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { service } from '../src/serve.ts'
import { version } from '../src/version.ts'
import { exerciseServices, findUnrecorded } from './activity.ts'
import { recordLearner } from './exchange.ts'
import { archiveDataDirectories, freeze } from './files.ts'
import { learnerNodeid, openGroup, summarize, summarizeStorage, token, voters } from './group.ts'
import { recordReplica } from './replica/record.ts'

/** Exercises all services before and after a learner joins. Returns the learner's events and final state. */
async function runGroup(dataDirectories: string, backupFile: string) {
  await using group = await openGroup(dataDirectories)
  const { network, nodes, store } = group
  const workers = new AbortController()

  // The first round ends up in snapshots. The voters retain so few entries that the learner needs a snapshot
  // to catch up.
  for (const { replica } of nodes) replica.admin.tune({ limits: { logBytesMax: 1, retainedEntriesMax: 2 } })
  await nodes[0].service.identities.addToken('ann', token, { role: 'operator' })
  await store.put('text', 'grüße')
  await store.put('bytes', Uint8Array.of(0, 255))
  await exerciseServices(group, 'a/', workers.signal)

  const learner = await recordLearner(network.node(learnerNodeid))
  await learner.replica.ready()

  // The second round repeats the same activity, but stays in the log. The high limit also keeps a slow host from
  // taking a snapshot because of the time that the entries took.
  for (const { replica } of nodes) replica.admin.tune({ limits: { logBytesMax: 2 ** 30 } })
  await exerciseServices(group, 'b/', workers.signal)

  await backUp(nodes[0].replica, backupFile)

  // An empty read waits for the learner to catch up.
  await learner.replica.read(() => {})
  const exchange = await learner.finish()
  workers.abort()
  return { lines: learner.lines, exchange }
}

/** Throws if the recording misses a table or a command, because no test would then notice a change to it. */
async function checkComplete(dataDirectories: string, backupFile: string): Promise<void> {
  await using reader = await readStorage(join(dataDirectories, '1'))
  const { stored, close } = await openBackup(backupFile)
  const { state } = await stateAtEnd(service.machine, stored).finally(close)

  const unrecorded = findUnrecorded(state, (await reader.load()) as Stored)
  if (unrecorded.length > 0) throw new Error(`Extend golden/activity.ts to cover: ${unrecorded.join(', ')}`)
}

async function record(target: string): Promise<void> {
  if (existsSync(target)) {
    throw new UsageError(`${target} exists, and golden files are never recorded again.`)
  }

  const dataDirectories = temporaryFolder('golden')
  const backupFile = join(dataDirectories, 'backup')
  const { lines, exchange } = await runGroup(dataDirectories, backupFile)
  await checkComplete(dataDirectories, backupFile)

  // The target appears only once everything has succeeded.
  const staging = temporaryFolder('golden')
  cpSync(backupFile, join(staging, 'backup'))
  writeFileSync(join(staging, 'exchange.jsonl'), `${lines.join('\n')}\n`)
  archiveDataDirectories(dataDirectories, voters, join(staging, 'storages.tar.gz'))

  const { stored, close } = await openBackup(backupFile)
  const storage = await summarizeStorage(dataDirectories)
  const backup = await summarize(stored).finally(close)
  writeFileSync(join(staging, 'states.json'), `${JSON.stringify({ storage, backup, exchange }, null, 2)}\n`)

  await recordReplica(join(staging, 'replica'))
  freeze(staging)

  mkdirSync(target)
  cpSync(staging, target, { recursive: true })
  console.log(target)
}

const cli = createCli(
  'npm run golden --',
  'Records the data directories, a backup and the messages of a group of this version, and the data of a bare replica. Later versions must open them.',
)
  .argument('[folder]', "a new folder for a trial; default: this version's golden folder")
  .action((folder) => record(folder ?? fileURLToPath(new URL(version, import.meta.url))))

await main(cli)
