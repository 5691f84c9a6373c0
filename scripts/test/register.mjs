// Loaded first in each process of a test run, by `node --import`.

import { register } from 'node:module'
import { isTestFile, testArguments } from './hooks.mjs'

register('./hooks.mjs', import.meta.url)

// Node 24 adds arguments of its own to `process.execArgv`. Tests must not pass them on to the programs that they start.
process.execArgv = testArguments

// When the runner dies, the stdin of its test processes closes. Each then sends itself SIGTERM. A test can handle this
// signal to stop the programs that it has started.
if (isTestFile) {
  process.stdin.on('close', () => process.kill(process.pid, 'SIGTERM'))
  process.stdin.resume()
  process.stdin.unref()
}
