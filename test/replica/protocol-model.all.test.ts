// Checks the protocol's models with Spin. Each model must pass as written, and fail when any one of its
// removable rules is left out.

import { execFile, spawnSync } from 'node:child_process'
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as uvu from 'uvu'
import { match, not, ok } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { root } from '../support/workspace.ts'

const hasTools = ['spin', 'gcc'].every((tool) => spawnSync(tool, ['--version']).error === undefined)
if (!hasTools) console.log('The check of the model is skipped. Install its tools with: apt install spin gcc')
const test = hasTools ? uvu.test : uvu.test.skip

// Spin writes its verifier beside the model.
const cwd = temporaryFolder('spin')

/** Returns the report of Spin's verifier. */
async function verify(
  model: string,
  defines: readonly string[],
  options: readonly string[],
): Promise<string> {
  const args = [...defines.map((name) => `-D${name}`), '-run', '-noreduce', ...options, model]
  return (await promisify(execFile)('spin', args, { cwd })).stdout
}

const violations = {
  'epoch.pml': 'loses a confirmed entry',
  'probe.pml': 'serves a stale read',
  'protocol.pml': 'loses a committed entry',
  'reads.pml': 'serves a stale read',
  'recovery.pml': 'continues a replaced group or loses its data',
  'votequorum.pml': 'splits the group',
}

const depthFirst = ['-safety', '-O0']

/** Checks that a model fails without one of its rules. */
async function assertViolation(model: string, removal: string): Promise<void> {
  if (model === 'epoch.pml') {
    // This model also asserts when a round may wait, which must not be mistaken for a loss.
    match(
      await verify(model, [removal, 'LOSS_ONLY', 'PROPOSALS=2'], depthFirst),
      /assertion violated.*isLost/,
    )
  } else if (model === 'probe.pml') {
    match(await verify(model, [removal], depthFirst), /assertion violated.*isStale/)
  } else {
    match(await verify(model, [removal], ['-bfs', '-O0']), 'assertion violated')
  }
}

for (const [model, violation] of Object.entries(violations)) {
  copyFileSync(join(root, 'docs/protocol', model), join(cwd, model))

  test(`no schedule of ${model} ${violation}`, async () => {
    const report = await verify(model, [], ['-safety', '-O2', '-m10000000'])

    match(report, 'errors: 0')
    // Spin also reports no errors if it skipped states.
    not.match(report, /Search not completed|search depth too small/)
    ok(Number(/(\d+) states, stored/.exec(report)?.[1]) > 10_000, report)
  })

  for (const name of new Set(readFileSync(join(cwd, model), 'utf8').match(/WITHOUT_[A-Z0-9_]+/g))) {
    test(`${name} ${violation}`, () => assertViolation(model, name))
  }
}

test('a live majority may have to wait in epoch.pml', async () => {
  const report = await verify('epoch.pml', ['FORBID_WAITING', 'PROPOSALS=2'], depthFirst)
  match(report, 'assertion violated')
})

uvu.test.run()
