// Runs the tour of `npm start -- --once` as users do. main.long.test.ts has the slower cases.

import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { run } from './main-process.test-support.ts'

test('--once prints the tour as text and exits with 0', async () => {
  const { stdout, code } = await run('--once')
  is(code, 0)
  match(stdout, /201 \{"key":"app\/colour","version":2\}/)
  match(stdout, /412 version-mismatch/)
  match(stdout, /watch: delete \{"key":"locks\/backup","version":6\}/)
  match(stdout, /(node \d {2}settings: .*store\.requestBytesMax.*\n.*){3}413 body-too-large/s)
  match(stdout, /formed ring \S+ of nodes 1, 2, 3\n.* round: .* transfer: Node 3 .* from node [12]/s)
  match(stdout, /503 NoQuorum/)
  match(stdout, /All three have revision \d+\.\n$/)
})

test('unknown options, invalid ports, and --json without a tour are refused', async () => {
  const unknown = await run('--fast')
  is(unknown.code, 2)
  match(unknown.stderr, /^.*--fast.*\nSee npm start -- --help\.\n$/)
  // 65534 is too high, because the other two nodes use the next two ports.
  for (const port of ['x', '', '65534']) is((await run('--port', port)).code, 2, port)
  match((await run('--json')).stderr, '--json needs --once or --corosync')
})

test('--help lists the options', async () => {
  const { stdout, code } = await run('--help')
  is(code, 0)
  for (const option of ['--corosync', '--once', '--port', '--json']) match(stdout, option)
})

test.run()
