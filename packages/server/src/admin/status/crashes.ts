// Reports a node that keeps crashing. systemd restarts it within seconds, so it looks ready most of the time.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cliName } from '../../service/cli-name.ts'
import type { FindProblems } from '../../service/reports.ts'

/** This many crashes within an hour are a problem. */
const crashesMin = 2
const hourMs = 3_600_000

export interface Crashes {
  readonly findProblems: FindProblems
  /** Forgets all crashes. Call it at a clean stop, because the next start otherwise counts as a crash. */
  reset(): void
}

/**
 * Keeps the times of recent crashes in a file, which exists for as long as the node has not stopped cleanly.
 *
 * @param folder `$RUNTIME_DIRECTORY` of a unit with `RuntimeDirectoryPreserve=restart`. Without it, nothing
 * is counted
 * @param canRollBack whether the CLI has the command `rollback`
 */
export function countCrashes(folder: string | undefined, canRollBack: boolean): Crashes {
  if (!folder) return { findProblems: () => [], reset() {} }
  // A unit may have several folders.
  const path = join(folder.replace(/:.*/, ''), 'crashes')
  const isRecent = (atMs: number): boolean => Date.now() - atMs < hourMs
  const timesMs = existsSync(path)
    ? [...readFileSync(path, 'utf8').split(' ').map(Number).filter(isRecent), Date.now()]
    : []
  const reset = (): void => rmSync(path, { force: true })
  try {
    writeFileSync(path, timesMs.join(' '))
  } catch (error) {
    // A full /run must not keep a node from starting.
    const message = `Crashes cannot be counted: ${(error as Error).message}`
    const hint = `Make room in ${folder}, and restart the service`
    return { findProblems: () => [{ code: 'crashes', message, hint }], reset }
  }
  const name = cliName()
  const rollBack = canRollBack ? ` If the build is at fault, run "${name} rollback" there.` : ''
  const hint = `On its host, "journalctl --unit=${name}" shows why.${rollBack} "systemctl restart ${name}" resets the count`
  return {
    findProblems() {
      const { length } = timesMs.filter(isRecent)
      const message = `The service has crashed ${length} times within the last hour`
      return length < crashesMin ? [] : [{ code: 'crashes', message, hint }]
    },
    reset,
  }
}
