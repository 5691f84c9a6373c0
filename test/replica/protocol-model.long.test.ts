// Checks the models of the protocol with Spin: once as they are, and once without each rule that they can leave out.

import { execFile, spawnSync } from 'node:child_process'
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as uvu from 'uvu'
import { match, not, ok } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { root } from '../support/workspace.ts'

const hasTools = ['spin', 'gcc'].every((program) => spawnSync(program, ['--version']).error === undefined)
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

const harms = {
  'protocol.pml': 'loses a committed entry',
  'reads.pml': 'serves a stale read',
  'votequorum.pml': 'splits the group',
}

for (const [model, harm] of Object.entries(harms)) {
  copyFileSync(join(root, 'docs/protocol', model), join(cwd, model))

  test(`no schedule of ${model} ${harm}`, async () => {
    const report = await verify(model, [], ['-safety', '-O2', '-m10000000'])
    match(report, 'errors: 0')
    // Spin also reports no errors if it has left out states.
    not.match(report, /Search not completed|search depth too small/)
    ok(Number(/(\d+) states, stored/.exec(report)?.[1]) > 10_000, report)
  })

  for (const name of new Set(readFileSync(join(cwd, model), 'utf8').match(/WITHOUT_[A-Z_]+/g)))
    test(`${name} ${harm}`, async () =>
      match(await verify(model, [name], ['-bfs', '-O0']), 'assertion violated'))
}

uvu.test.run()
