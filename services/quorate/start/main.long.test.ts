// More ways to use `npm start`: JSON output, Ctrl-C, and a port that is taken.

import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { occupyPort } from '@quorate/test-support/occupy-port'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { run, start } from './main-process.test-support.ts'
import { tour } from './tour.ts'

const sigintExitCode = 130

test('--json prints one object per step', async () => {
  const { stdout, code } = await run('--once', '--json')
  is(code, 0)

  const steps = stdout.trim().split('\n')
  equal(
    steps.map((line) => JSON.parse(line).title),
    tour.map(({ title }) => title),
  )
})

test('Ctrl-C stops the tour with a message', async () => {
  const child = start('--once', '--json')
  const stderr = text(child.stderr)

  await once(child.stdout, 'data')
  child.kill('SIGINT')

  equal(await once(child, 'exit'), [sigintExitCode, null])
  match(await stderr, 'Interrupted before the end of the tour.')
})

test('the error for a port that is in use says what to do', async () => {
  const { port, other } = await occupyPort()

  const { stderr, code } = await run('--port', `${port}`)
  other.close()

  is(code, 1)
  match(stderr, `Port ${port} is already in use. Choose another one with --port`, stderr)
})

test.run()
