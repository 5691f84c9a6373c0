import { spawn, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { guardProgram } from './guard-program.ts'
import { type SystemCalls, systemCalls } from './perl.ts'

test('a guard that starts only after its parent has died still finds the child by its mark', async () => {
  const { pid: deadParent } = spawnSync('true')
  const mark = randomUUID()
  const child = spawn('cat', { env: { PATH: process.env['PATH'], QUORATE_LEASE: mark } })
  const exit = once(child, 'exit')
  // The parent has died before it could send the process id of the child.
  const input = `+ 0 ${mark} ${process.hrtime.bigint() + 3_600_000_000_000n}\n`
  spawnSync('perl', ['-e', guardProgram(deadParent, systemCalls as SystemCalls)], { input })
  child.stdin.destroy()
  equal(await exit, [null, 'SIGKILL'])
})

test.run()
