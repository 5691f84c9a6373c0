// Starts the programs of installed packages by their names, and checks their output.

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

/** Runs all programs that are installed in `folder`, and describes what is wrong. */
export async function programProblems(folder: string): Promise<string[]> {
  const simulationFile = join(folder, 'simulation.mjs')
  writeFileSync(simulationFile, simulation)
  /** Each command, with a pattern for its exit code and output. */
  const expected: readonly (readonly [command: readonly string[], outcome: RegExp])[] = [
    [['quorate', '--help'], /^0: Usage: quorate /],
    [['quorate', 'inspect', folder], /^1: .*holds no storage; give the directory/],
    [
      ['quorate-simulate', simulationFile, '--seeds', '2', '--jobs', '1'],
      /^0: (.*\n)*2 of 2 seeds, .* all well\n/,
    ],
    [['quorate', 'serve', '--help'], /^0: Usage: quorate serve /],
    [
      ['quorate', 'kv', 'ls', '--url', 'http://127.0.0.1:1'],
      /^1: No node could respond\. .*"quorate doctor"/,
    ],
  ]
  const problems: string[] = []
  for (const [[program = '', ...args], outcome] of expected) {
    const { end, output, errors } = await outcomeOf(join(folder, 'node_modules/.bin', program), args, folder)
    const found = `${end}: ${output}${errors}`
    if (!outcome.test(found)) problems.push(`${[program, ...args].join(' ')} ended with ${found}`)
  }
  return problems
}
