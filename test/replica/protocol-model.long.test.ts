// Checks the model of the protocol with Spin: once as it is, and once without each rule that it can leave out.

import { execFile, spawnSync } from 'node:child_process'
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as uvu from 'uvu'
import { match, not, ok } from 'uvu/assert'
import { root } from '../../scripts/root.ts'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'

const model = join(root, 'docs/protocol.pml')
const hasTools = ['spin', 'gcc'].every((program) => spawnSync(program, ['--version']).error === undefined)
if (!hasTools) console.log('The check of the model is skipped. Install its tools with: apt install spin gcc')
const test = hasTools ? uvu.test : uvu.test.skip

// Spin writes its verifier beside the model.
const cwd = temporaryFolder('spin')
copyFileSync(model, join(cwd, 'protocol.pml'))

/** Returns the report of Spin's verifier. */
async function verify(defines: readonly string[], options: readonly string[]): Promise<string> {
  const args = [...defines.map((name) => `-D${name}`), '-run', '-noreduce', ...options, 'protocol.pml']
  return (await promisify(execFile)('spin', args, { cwd })).stdout
}

test('no schedule of three nodes loses a committed entry', async () => {
  const report = await verify([], ['-safety', '-O2', '-m10000000'])
  match(report, 'errors: 0')
  // Spin also reports no errors if it has left out states.
  not.match(report, /Search not completed|search depth too small/)
  ok(Number(/(\d+) states, stored/.exec(report)?.[1]) > 100_000, report)
})

for (const name of new Set(readFileSync(model, 'utf8').match(/WITHOUT_[A-Z_]+/g)))
  test(`${name} loses an entry`, async () =>
    match(await verify([name], ['-bfs', '-O0']), 'assertion violated'))

uvu.test.run()
