import type { ChildProcess } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { forwardSignals } from './forward-signals.ts'

test('at a terminal, a signal reaches the command even if the helper process `cat` cannot be started', async () => {
  process.env['PATH'] = '/nowhere'
  const command = new EventEmitter()
  const kill = (signal: string): boolean => command.emit('killed', signal)
  using _ = forwardSignals({ kill } as unknown as ChildProcess, { isStdinTerminal: true, ignoredSignals: [] })
  const killed = once(command, 'killed')

  process.emit('SIGTERM', 'SIGTERM')

  equal(await killed, ['SIGTERM'])
})

test.run()
