// A second run on the same commit continues with the files that have not passed.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, match } from 'uvu/assert'
import { limitMs, outputOf, startRun } from './run.test-support.ts'

let repository = ''

const git = (...args: string[]) =>
  execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
    cwd: repository,
  })

/** Returns the names of the fixtures that were run. */
async function run(...names: string[]): Promise<string[]> {
  const output = await outputOf(startRun(limitMs, ...names))
  return [...output.matchAll(/^(?:ok|FAIL) +[\d.]+ s .*\/(.*)\.ts$/gm)].map(([, name = '']) => name)
}

test.before.each(() => {
  repository = temporaryFolder('checkpoint')
  process.env['CHECKPOINT_OF'] = repository
  writeFileSync(join(repository, '.gitignore'), 'node_modules\n')

  git('init', '--quiet')
  git('add', '.')
  git('commit', '--quiet', '--message=first')
})

test('only the files with a failed or skipped test run again', async () => {
  equal(await run('passing', 'skipping', 'failing'), ['passing', 'skipping', 'failing'])
  equal(await run('passing', 'skipping', 'failing'), ['skipping', 'failing'])
})

test('the summary of a resumed run lists earlier failures', async () => {
  await run('failing')

  match(
    await outputOf(startRun(limitMs, 'passing')),
    /^Failed in an earlier run: .*failing\.ts\n\d+ passed, 0 failed$/m,
  )
})

test('all files run again after a change, whether it is committed or not', async () => {
  await run('passing', 'failing')

  writeFileSync(join(repository, 'new.ts'), '')
  equal(await run('passing', 'failing'), ['passing', 'failing'])

  git('add', '.')
  git('commit', '--quiet', '--message=second')
  equal(await run('passing', 'failing'), ['passing', 'failing'])
})

test('a run after a complete success starts over', async () => {
  await run('passing')
  equal(await run('passing'), ['passing'])
})

test('a resumed run does not hide that a file leaks a process', async () => {
  await run('leaves-daemon')
  equal(await run('leaves-daemon'), ['leaves-daemon'])
})

test('a file that leaks a process runs again after an interruption', async () => {
  const first = startRun(limitMs, 'leaves-daemon')

  await once(first.stdout as NodeJS.ReadableStream, 'data')
  first.kill('SIGINT')
  await once(first, 'exit')

  equal(await run('leaves-daemon'), ['leaves-daemon'])
})

test.run()
