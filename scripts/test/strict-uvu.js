// Replaces `uvu` in all tests. uvu itself reports success if a suite is never run, if a hook throws, or if a
// test throws an error that uvu cannot print. Here, each of these makes the test file fail. After a failure,
// the process exits after its last test, even if the failed test has left something open.
//
// `hooks.mjs` resolves `uvu` to this file in a test run. `paths` in tsconfig.json does so for a file that
// runs directly.

import { inspect } from 'node:util'
import * as uvu from '../../node_modules/uvu/dist/index.mjs'
import { isTestFile } from './hooks.mjs'

const problems = []

/** Names of the suites that still need a call of `run()`. */
const unrunSuites = new Map()

/** uvu reliably prints only its own assertions. With another error, it may throw and lose the failure. */
const makePrintable = (error) => (error?.name === 'Assertion' ? error : new Error(inspect(error)))

/** Exits after the last suite, once uvu has printed its summary. */
function exitAfterTests() {
  globalThis.UVU_QUEUE[0].push(async () => {
    setImmediate(() => process.exit())
    return ['', 0, 0, 0] // No errors, and no tests.
  })
}

/** Tells `report.ts` which test is about to run, because a test in an endless loop cannot report later. */
async function announce(description, work) {
  if (!isTestFile) return work()

  process.stdout.write(`<running>${description}</running>`)
  try {
    await work()
  } finally {
    process.stdout.write('<running></running>')
  }
}

function makeStrict(suite, name) {
  const declare = (add) => (title, handler) => {
    unrunSuites.set(suite, name)
    add(title, async (context) => {
      try {
        await announce(`the test "${title}"`, () => handler(context))
      } catch (error) {
        exitAfterTests()
        throw makePrintable(error)
      }
    })
  }

  const hook = (add, kind) => (handler) => {
    unrunSuites.set(suite, name)
    add(async (context) => {
      try {
        await announce(`the hook ${name}.${kind}`, () => handler(context))
      } catch (error) {
        exitAfterTests()
        problems.push(`${name}.${kind} failed: ${error?.stack ?? error}`)
        throw error
      }
    })
  }

  return Object.assign(declare(suite), {
    only: declare(suite.only),
    skip: suite.skip,
    before: Object.assign(hook(suite.before, 'before'), { each: hook(suite.before.each, 'before.each') }),
    after: Object.assign(hook(suite.after, 'after'), { each: hook(suite.after.each, 'after.each') }),
    run() {
      unrunSuites.delete(suite)
      suite.run()
    },
  })
}

export const suite = (name, context) => makeStrict(uvu.suite(name, context), name || 'suite')
export const test = makeStrict(uvu.test, 'test')

/** Returns whether all tests so far have run and passed. uvu sets the exit code after the last one. */
export const hasPassed = () => process.exitCode === 0 && problems.length === 0 && unrunSuites.size === 0

/** Forgets the suites that have run, so that the process can run another file. */
export function reset() {
  globalThis.UVU_QUEUE = [[null]] // One group without a name, as at uvu's start.
}

process.on('exit', () => {
  for (const name of unrunSuites.values()) problems.push(`${name}: call run() after the last test or hook.`)
  if (problems.length === 0) return

  console.log(problems.join('\n'))
  process.exitCode = 1
})
