// The features that concern a whole node: doing nothing for a second, a backup, a restore and a restart.

import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { downloadBackup } from '@quorate/client'
import { action, cells, cli, type Feature, type Fixture, scratchPath } from '../feature.ts'
import { countAll } from '../interfaces/streams.ts'

/** A path at which nothing exists yet. */
const newPath: Fixture<string> =
  async ({ site, prefix, defer }) =>
  (index) => {
    const path = `${scratchPath({ site, prefix })}${index}`
    defer(() => rmSync(path, { recursive: true, force: true }))
    return path
  }

const backupAndNewPath: Fixture<readonly string[]> = async (setting) => {
  const createPath = await newPath(setting)
  const backup = await createPath(-1)
  await setting.site.cli.run(['backup', backup])

  return async (index) => [backup, await createPath(index)]
}

/** Long enough to include the checks that a node repeats every second. */
const idleMs = 1_000

const wholeState = { isAllDataWork: true, callers: 1, callsMax: 1 }

export const nodeFeatures: readonly Feature[] = [
  {
    name: 'node.idle',
    callers: 1,
    cells: cells(
      newPath,
      action('process', [], () => sleep(idleMs)),
    ),
  },
  {
    name: 'node.backup',
    ...wholeState,
    cells: cells(
      newPath,
      action('client', [], (_, { access }) => countAll(downloadBackup(access))),
      cli('backup', (path) => [path]),
    ),
  },
  {
    name: 'node.restore',
    ...wholeState,
    cells: cells(
      backupAndNewPath,
      cli('restore', (paths) => [...paths, '--node', '1', '--voters', '1']),
    ),
  },
  {
    name: 'node.restart',
    ...wholeState,
    cells: cells(
      newPath,
      action('process', [], async (_, { server, http }) => {
        await server.restart()
        await server.untilResponds(() => http.call('queries/store/get', { key: 'compacted' }))
      }),
    ),
  },
]
