import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, match } from 'uvu/assert'
import { countCrashes } from './crashes.ts'

const canRollBack = false

/**
 * Simulates a start, which counts as a crash if the previous start was not followed by `reset`. Returns the
 * number of crashes that each reported problem names.
 */
const start = (folder: string): string[] =>
  [...countCrashes(folder, canRollBack).findProblems()].map(({ message }) => `${/\d+/.exec(message)}`)

test('a problem is reported from the second crash until the next clean stop', () => {
  const folder = temporaryFolder('crashes')

  equal([start(folder), start(folder), start(folder), start(folder)], [[], [], ['2'], ['3']])

  countCrashes(folder, canRollBack).reset()
  equal([start(folder), start(folder)], [[], []])
})

test('old crashes and a damaged file are ignored', () => {
  const folder = temporaryFolder('crashes')

  // The file lists a crash just over an hour ago, followed by garbage.
  writeFileSync(join(folder, 'crashes'), `${Date.now() - 3_601_000} \0x`)

  equal(start(folder), [])
})

test('a file that cannot be written is a problem, and does not stop the node', () => {
  const crashes = countCrashes(join(temporaryFolder('crashes'), 'missing'), canRollBack)
  match([...crashes.findProblems()][0]?.message ?? '', /^Crashes cannot be counted: ENOENT/)
})

test.run()
