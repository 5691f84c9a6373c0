import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { Journal } from './journal.ts'
import { NotJudged } from './wait-budget.ts'

test('a violation is recorded in full, and the progress output only says that there is one', () => {
  const output: string[] = []
  const journal = new Journal((line) => output.push(line))

  journal.addViolation('Two clients have the lock.')

  equal(journal.violations, ['Two clients have the lock.'])
  match(journal.lines.join('\n'), 'VIOLATION: Two clients have the lock.')
  is(output.length, 1)
  match(output[0] ?? '', /A violation was found/)
})

test('a wait that fails is a violation, unless the host was busy or there is a violation already', () => {
  const journal = new Journal(() => {})

  journal.giveUp(new NotJudged('The host was busy.'))
  equal([journal.violations, journal.notJudged], [[], ['The host was busy.']])

  journal.giveUp(new Error('The group is stuck.'))
  journal.giveUp(new Error('The group is still stuck.'))
  equal(journal.violations, ['The group is stuck.'])
})

test('the verdict is undecided after a wait on a busy host, unless there is a violation', () => {
  const journal = new Journal(() => {})

  is(journal.verdict, 'ok')

  journal.giveUp(new NotJudged('The host was busy.'))
  is(journal.verdict, 'undecided')

  journal.addViolation('Two clients have the lock.')
  is(journal.verdict, 'violation')
})

test.run()
