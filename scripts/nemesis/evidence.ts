// Saves the *evidence* of a nemesis run, that is, its history and logs, so that you can investigate it later.

import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RunReport } from '@quorate/testkit'
import { checkHistory, type FinalState, type Recorded } from '../../test/nemesis/registers/history.ts'
import { finalStateFile } from '../../test/nemesis/registers/workload.ts'
import { historyFile } from '../../test/nemesis/workload.ts'

/** Writes the evidence into a new folder, and returns its path. */
export function keepEvidence({ result, evidence }: RunReport): string {
  const folder = mkdtempSync(join(tmpdir(), `quorate-nemesis-seed-${result.seed}-`))
  const files = { 'result.json': JSON.stringify(result, null, 2), ...evidence() }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  return folder
}

/**
 * Checks the history in a folder against its final state, as the run did, and returns the violations.
 *
 * @throws {Error} the folder is not from a run with `--service registers`, or no replica gave the final state
 */
export function judgeEvidence(folder: string): string[] {
  if (!existsSync(join(folder, finalStateFile))) {
    throw new Error(
      `${folder} has no ${finalStateFile}. It exists only for --service registers, and only if a replica returned its state.`,
    )
  }

  const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
  const lines = read(historyFile).split('\n').filter(Boolean)
  const operations = lines.map((line) => JSON.parse(line) as Recorded)
  const finalState = JSON.parse(read(finalStateFile)) as FinalState

  return checkHistory(operations, finalState)
}

export function explainEvidence(folder: string): string {
  return `Kept in ${folder}:
  result.json       the verdict and what was violated
  nemesis.log       every fault, and every report of a replica or service, by time
  history.jsonl     every operation: client, input, outcome; instants in milliseconds of the host's monotonic
                    clock. For jobs, this file has the runs from the job history instead
  record.log        only for jobs: lines that the commands have written. Each line has the job, run, attempt, token, due
                    time, node, seconds since the host booted, and "begins", "works" or the exit code
  final-state.json  only for registers: each register's value, and the ids of its applied commands in order
  watches.jsonl     only for the store: every watch, with the responses that it has received
  resources.csv     only for --service all: heap, resident memory, open files and disk use of each node.
                    resources.svg draws them. The histories are those of the last round, and start with their service
  corosync-N.log    the log of each node's daemon`
}
