// Runs the tour of `npm start -- --once` as users do. main.long.test.ts has more cases.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterTest } from '@quorate/test-support/cluster-test'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { is, match, ok } from 'uvu/assert'
import { run } from './main-process.test-support.ts'

test('--once prints the tour as text and exits with 0', async () => {
  const { stdout, code } = await run('--once')

  is(code, 0)
  match(stdout, /^.*simulated.*\n\n1\. Write a key\n.* as entry \d+, and committed/)
  match(stdout, /Node 3 is alone.*has just rejected/)
  match(stdout, /formed ring \S+ of nodes 1, 2, 3\n.* round: .* transfer: Node 3 .* from node [12]/s)
  match(stdout, /All three digests are equal again\./)
  match(stdout, /settings: .*locks\.ttlMsMax.*\n.* on all three nodes\.\n\n$/)
})

test('unknown options, invalid ports, and --json without a tour are rejected', async () => {
  const unknown = await run('--fast')
  is(unknown.code, 2)
  match(unknown.stderr, /^.*--fast.*\nSee npm start -- --help\.\n$/)

  // The other nodes and the page use the next three ports.
  is((await run('--port', '65533')).code, 2)
  match((await run('--json')).stderr, '--json needs --once')
})

test('--help lists the options', async () => {
  const { stdout, code } = await run('--help')
  is(code, 0)
  for (const option of ['--corosync', '--once', '--port', '--json']) match(stdout, option)
})

test.run()

const onDaemons = clusterTest('the tour on real daemons')

/** Ring ids, log indexes and the donor differ from run to run. */
const maskVariableParts = (text: string): string =>
  text.replace(/\b(ring|entry|to|from node) [\d.a-f]+\b/g, '$1 N')

onDaemons("--corosync --once prints the lines of the README's excerpt, in their order", async () => {
  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  const [excerpt = ''] = /^1\. Write a key\n.*?(?=\n```)/ms.exec(readme) ?? []
  ok(excerpt !== '')

  const { stdout, stderr, code } = await run('--corosync', '--once')

  is(code, 0, stderr)
  let unmatchedOutput = maskVariableParts(stdout)
  for (const line of maskVariableParts(excerpt).replaceAll(' …', '').split('\n')) {
    match(unmatchedOutput, line, `The tour has no line "${line}":\n${stdout}`)
    unmatchedOutput = unmatchedOutput.slice(unmatchedOutput.indexOf(line) + line.length)
  }
})

onDaemons.run()
