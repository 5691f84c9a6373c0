// Reports a node that keeps crashing. This is otherwise easy to miss, because systemd restarts the node
// within seconds and it looks ready most of the time.
//
// A node writes a marker file when it starts, and deletes it when it stops cleanly. If the file already
// exists at startup, the previous run must have crashed. The file contains the times of recent crashes.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cliName } from '../../service/cli-name.ts'
import type { FindProblems, FoundProblem } from '../../service/reports.ts'

/** Minimum number of crashes within an hour that counts as a problem. */
const crashesMin = 2

const hourMs = 3_600_000

export interface Crashes {
  readonly findProblems: FindProblems

  /** Forgets all crashes. Call this on a clean stop, or the next start will count as a crash. */
  reset(): void
}

/**
 * Writes the marker file, and counts a crash if it was already there. Call this once at startup.
 *
 * @param runtimeDirectory `$RUNTIME_DIRECTORY` of a systemd unit with `RuntimeDirectoryPreserve=restart`.
 * Without it, crashes are not counted
 * @param canRollBack whether the CLI has a `rollback` command that the hint can suggest
 */
export function countCrashes(runtimeDirectory: string | undefined, canRollBack: boolean): Crashes {
  if (!runtimeDirectory) return { findProblems: () => [], reset() {} }

  // A unit can have several runtime directories, which are separated by colons.
  const firstDirectory = runtimeDirectory.replace(/:.*/, '')
  const markerPath = join(firstDirectory, 'crashes')
  const reset = (): void => rmSync(markerPath, { force: true })

  const hasCrashed = existsSync(markerPath)
  const crashTimesMs = hasCrashed ? [...readRecentCrashes(markerPath), Date.now()] : []

  try {
    writeFileSync(markerPath, crashTimesMs.join(' '))
  } catch (error) {
    // A full /run must not prevent the node from starting.
    const message = `Crashes cannot be counted: ${(error as Error).message}`
    const hint = `Make room in ${runtimeDirectory}, and restart the service`
    return { findProblems: () => [{ code: 'crashes', message, hint }], reset }
  }

  const hint = createHint({ canRollBack })
  return { findProblems: () => findRepeatedCrashes(crashTimesMs, hint), reset }
}

function readRecentCrashes(markerPath: string): number[] {
  return readFileSync(markerPath, 'utf8').split(' ').map(Number).filter(isRecent)
}

function findRepeatedCrashes(crashTimesMs: readonly number[], hint: string): FoundProblem[] {
  const count = crashTimesMs.filter(isRecent).length
  if (count < crashesMin) return []

  return [{ code: 'crashes', message: `The service has crashed ${count} times within the last hour`, hint }]
}

function isRecent(timeMs: number): boolean {
  return Date.now() - timeMs < hourMs
}

function createHint({ canRollBack }: { readonly canRollBack: boolean }): string {
  const name = cliName()

  const sentences = [`On its host, "journalctl --unit=${name}" shows why`]
  if (canRollBack) sentences.push(`If the build is at fault, run "${name} rollback" there`)
  sentences.push(`"systemctl restart ${name}" resets the count`)
  return sentences.join('. ')
}
