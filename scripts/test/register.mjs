// Loaded first in each process of a test run, by `node --import`.

import { register } from 'node:module'
import { setFlagsFromString } from 'node:v8'
import { isTestFile, testArguments } from './hooks.mjs'

register('./hooks.mjs', import.meta.url)

// The V8 of Node.js 20 spends a quarter of a short test's CPU time on optimizing code that will hardly run
// again. This makes it wait longer. Later versions lack the flag.
if (process.env['QUORATE_TEST_SAMPLE'] === '1' && process.versions.node.startsWith('20.')) {
  setFlagsFromString('--interrupt-budget=1000000')
}

// The runner has further arguments. It must not pass them on to the processes that it starts.
process.execArgv = testArguments

// When the runner dies, the stdin of its test processes closes. Each then sends itself SIGTERM. A test can
// handle this signal to stop the processes that it started.
if (isTestFile) {
  process.stdin.on('close', () => process.kill(process.pid, 'SIGTERM'))
  process.stdin.resume()
  process.stdin.unref()
}
