// A run can be checked again from the files that it saves.

import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import type { RunResult } from '@quorate/testkit'
import { test } from 'uvu'
import { is, throws } from 'uvu/assert'
import type { FinalState, Recorded } from '../../test/nemesis/registers/history.ts'
import { formatEvidence } from '../../test/nemesis/registers/workload.ts'
import { judgeEvidence, keepEvidence } from './evidence.ts'

const written: Recorded = {
  client: '1.0',
  input: { type: 'write', key: '0/a', id: 7 },
  invokedAt: 1,
  outcome: { invokedAt: 1, returnedAt: 2, became: 'ok' },
}

function saveRun(finalState: FinalState | null): string {
  const evidence = () => formatEvidence([written], finalState)
  return keepEvidence({ result: { seed: 1 } as RunResult, evidence, summary: '' })
}

test('a saved run reveals a lost command, even if no client read its value', () => {
  // Write 7 was confirmed, so there is one violation if the final state lacks it, and none otherwise.
  for (const applied of [[7], []]) {
    const folder = saveRun({ contents: { '0/a': { value: applied[0] ?? 0, applied } }, atMs: 10 })
    is(judgeEvidence(folder).length, 1 - applied.length)
    rmSync(folder, { recursive: true })
  }
})

test('`--judge` with `--json` prints the verdict as one JSON object', () => {
  const folder = saveRun({ contents: { '0/a': { value: 7, applied: [7] } }, atMs: 10 })
  const nodeArgs = [...process.execArgv, join(root, 'scripts/nemesis.ts'), '--judge', folder, '--json']

  const { stdout } = spawnSync(process.execPath, nodeArgs, { cwd: root, encoding: 'utf8' })

  is(JSON.parse(stdout).verdict, 'ok')

  rmSync(folder, { recursive: true })
})

test('a folder without a final state is rejected, and the error names the file', () => {
  const folder = saveRun(null)
  throws(() => judgeEvidence(folder), /has no final-state\.json/)
  rmSync(folder, { recursive: true })
})

test.run()
