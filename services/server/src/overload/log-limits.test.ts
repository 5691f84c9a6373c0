import { pino } from 'pino'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { limitErrors, serializers } from './log-limits.ts'

const suppressed = new SuppressedError(new Error('close failed'), new Error('no paper'), 'Suppressed')

test('the log shows both errors of a SuppressedError', () => {
  const lines: { msg: string; err: { stack: string } }[] = []
  const log = pino({ serializers }, { write: (line) => void lines.push(JSON.parse(line)) })

  limitErrors(log).error(suppressed)
  log.error({ err: new Error('Cannot print', { cause: suppressed }) }, 'An effect has failed')

  is(lines[0]?.msg, 'no paper, close failed')
  match(lines[1]?.err.stack ?? '', /Cannot print.*no paper.*close failed/s)
})

test.run()
