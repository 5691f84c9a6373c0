// Some faulty test files look as if they had passed. A run must report them as failed, and say why.

import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { startsDaemons } from './files.ts'
import { limitMs, outputOf, startRun } from './run.test-support.ts'

test('valid files pass, and skipped tests are counted but do not fail', async () => {
  const run = startRun(limitMs, 'passing', 'skipping')

  match(await outputOf(run), /\n3 passed, 0 failed, 2 skipped\n$/)
  is(run.exitCode, 0)
})

test('files share a process, but not their changes to the environment', async () => {
  match(await outputOf(startRun(limitMs, 'changes-environment', 'follows')), /\n3 passed, 0 failed\n$/)
})

test('a failure lists the files that ran earlier in its process, and later files still run', async () => {
  const output = await outputOf(startRun(limitMs, 'skipping', 'failing', 'passing'))

  match(output, /^ok .*skipping\.ts\nFAIL .*failing\.ts\n/m)
  match(output, /npm test -- \S+skipping\.ts \S+failing\.ts\n/)
  match(output, /^ok .*passing\.ts$/m)
})

const faulty: Readonly<Record<string, RegExp>> = {
  failing: /is wrong/,
  'throws-details': /the service is down/,
  'node-assertion': /Expected values to be strictly deep-equal/,
  'before-throws': /test\.before failed: Error: no cluster today/,
  'after-each-throws': /test\.after\.each failed: Error: cannot clean up/,
  'never-runs': /test: call run\(\) after the last test/,
  'runs-half': /products: call run\(\) after the last test/,
  'late-hook': /test: call run\(\) after the last test or hook/,
  'hidden-run': /test: call run\(\) after the last test/,
  empty: /ran no tests/,
  'no-tests': /ran no tests/,
  'exits-early': /Exiting early before testing is finished/,
  'passes-but-exits-with-3': /ended with 3/,
  killed: /ended with SIGSEGV/,
  'open-file': /A file is still open[\s\S]*fixtures\/open-file\.ts:\d+/,
  'leaves-daemon': /left running by a test: sleep 300/,
}

test('each of the faulty fixtures fails, and the output says why', async () => {
  const run = startRun(limitMs, ...Object.keys(faulty))

  const output = await outputOf(run)

  for (const [name, reason] of Object.entries(faulty)) {
    match(output, reason)
    if (name !== 'leaves-daemon') match(output, `FAIL scripts/test/fixtures/${name}.ts: `)
  }
  is(output.includes('reached its timeout'), false)
  match(output, new RegExp(`, ${Object.keys(faulty).length} failed\\n$`))
  is(run.exitCode, 1)
})

test('files that start daemons finish before any other file starts', async () => {
  const output = await outputOf(startRun(limitMs, 'passing', 'on-daemons'))
  match(output, /^ok .*on-daemons\.ts\nok .*passing\.ts\n/)
})

test('a file counts as starting daemons even if only its imports do', () => {
  for (const path of ['test/smoke/daemons.test.ts', 'test/deploy/hosts/deploy.all.test.ts']) {
    is(startsDaemons(path), true)
  }
  is(startsDaemons('test/services/connection.slow.test.ts'), false)
})

test.run()
