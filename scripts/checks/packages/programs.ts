// Runs the executables of the installed packages, and checks their output.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { outcomeOf } from '@quorate/test-support/tools'

const simulation = `
import { defineMachine } from '@quorate/core'
import { simulate } from '@quorate/testkit'
const reducers = { add: (state) => void (state.value += 1) }
const counter = defineMachine({ name: 'counter', version: 1, initial: () => ({ value: 0 }), reducers })
export default (seeds) => simulate(counter, { ...seeds, nodes: 3, steps: 100, client: ({ submit }) => submit('add') })
`

/** Runs the executables that are installed in `folder`, and returns a message for each unexpected result. */
export async function programProblems(folder: string): Promise<string[]> {
  const simulationFile = join(folder, 'simulation.mjs')
  writeFileSync(simulationFile, simulation)

  // Each pattern matches the exit code, a colon and the output.
  const cases = [
    { name: 'quorate', args: ['--help'], outcome: /^0: Usage: quorate / },
    { name: 'quorate', args: ['inspect', folder], outcome: /^1: .*holds no storage; give the directory/ },
    {
      name: 'quorate-simulate',
      args: [simulationFile, '--seeds', '2', '--jobs', '1'],
      outcome: /^0: (.*\n)*2 of 2 seeds, .* all well\n/,
    },
    { name: 'quorate-cluster', args: ['--help'], outcome: /^0: Usage: quorate-cluster / },
    { name: 'quorate', args: ['serve', '--help'], outcome: /^0: Usage: quorate serve / },
    {
      name: 'quorate',
      args: ['kv', 'ls', '--url', 'http://127.0.0.1:1'],
      outcome: /^1: No node could respond\. .*"quorate doctor"/,
    },
  ]

  const problems: string[] = []
  for (const { name, args, outcome } of cases) {
    const { end, output, errors } = await outcomeOf(join(folder, 'node_modules/.bin', name), args, folder)
    const found = `${end}: ${output}${errors}`
    if (!outcome.test(found)) problems.push(`${[name, ...args].join(' ')} ended with ${found}`)
  }

  return problems
}
