// Tests wait with `waitUntil` of test/support/wait-until.ts. Other loops and helpers tend to lack a timeout,
// or to hide it.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'

/** A `while`, or a `for` that does not count, with the lines that are indented below it. */
const loops = /^( *)(while \(|for \((?![^;\n]*;[^;\n]*;[^\n]*(\+\+|--|\+=))[^;\n]*;).*(\n\1 .*)*/gm
const pause = /\b(sleep|setTimeout)\(/

/** The head of a loop that does not wait, but generates load until it is told to stop. */
const untilStopped = /^.*(aborted|stopping|resting|closed|ended|isOver)\b(?!.*\) await sleep)/i
const helpers = /^ *(export )?(async function|const) (until|waitUntil|eventually)\b(<\w+>| = async )?\(.*/gm

/** Leaves out the simulated applications, which poll on virtual time as real ones would. */
const testCode = /^test\/(?!service-simulation\/)|\.test(-support)?\.ts$/

function findWaits(text: string): string[] {
  const polling = (text.match(loops) ?? []).filter((loop) => pause.test(loop) && !untilStopped.test(loop))
  return [...polling, ...(text.match(helpers) ?? [])].map((found) => found.trim().replace(/\n.*/s, ''))
}

test('no test has its own polling loop or helper: use waitUntil', () => {
  const paths = pathsBelow('.', '.ts').filter(
    (path) => testCode.test(path) && path !== 'test/support/wait-until.ts',
  )

  const found = paths.flatMap((path) =>
    findWaits(readFileSync(join(root, path), 'utf8')).map((line) => `${path}: ${line}`),
  )

  equal(found, [])
})

test('the check flags polling loops, but allows loops that generate load', () => {
  for (const wait of [
    'while (!isDone) await sleep(5)',
    'while (!signal.aborted) await sleep(5)',
    'for (;;) {\n  if (isDone) return\n  await sleep(5)\n}',
    'for (; !isDone; await sleep(5)) send()',
    'async function until(holds) {',
  ]) {
    is(findWaits(wait).length, 1, wait)
  }

  equal(findWaits('while (!signal.aborted) {\n  send()\n  await sleep(5)\n}'), [])
  equal(findWaits('for (let count = 0; count < 3; count++) await sleep(5)'), [])
})

test.run()
