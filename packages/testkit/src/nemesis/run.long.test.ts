import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { Journal } from './journal.ts'
import { play, type Workload } from './run.ts'
import { NotJudged } from './wait-budget.ts'

/** Plays one episode, and returns the phases that started. */
async function playWith(hooks: Record<string, (journal: Journal) => void>): Promise<[string, Journal]> {
  const journal = new Journal(() => {})
  const phases: string[] = []
  const phase = (name: string) => async () => {
    phases.push(name)
    hooks[name]?.(journal)
  }
  const nemesis = {
    play: async (_: number, between: (episode: number) => Promise<boolean>) =>
      (await between(1)) && phase('faults')(),
    calm: phase('calm'),
    close: phase('kill'),
  }

  const names = ['start', 'beforeEpisode', 'recover', 'judge', 'close']
  const workload = { nemesis, ...Object.fromEntries(names.map((name) => [name, phase(name)])) }

  await play(workload as unknown as Workload, journal, 0)
  return [phases.join(' '), journal]
}

const failWith = (error: Error) => (): never => {
  throw error
}

test('a workload goes through all phases', async () => {
  const [phases, { verdict }] = await playWith({})
  equal([phases, verdict], ['start beforeEpisode faults calm recover judge kill close', 'ok'])
})

test('after a violation, the run skips recovery, but still checks the results and closes', async () => {
  const [phases] = await playWith({ faults: (journal) => journal.addViolation('A replica has crashed.') })
  is(phases, 'start beforeEpisode faults calm judge kill close')
})

test('a failing phase never yields the verdict ok, and leaves nothing running', async () => {
  for (const name of ['start', 'beforeEpisode', 'faults', 'recover', 'judge']) {
    for (const [error, expected] of [
      [new Error('The group is stuck.'), 'violation'],
      [new NotJudged('The host was busy.'), 'undecided'],
    ] as const) {
      const [phases, { verdict }] = await playWith({ [name]: failWith(error) })
      equal([verdict, phases.endsWith('judge kill close')], [expected, true], name)
    }
  }
})

test.run()
