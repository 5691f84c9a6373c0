// Loaded first in each process of a test run, by `node --import`.

import { registerHooks } from 'node:module'
import { isTestFile, load, resolve, testArguments } from './hooks.mjs'

registerHooks({ resolve, load })

// The runner has further arguments. It must not pass them on to the processes that it starts.
process.execArgv = testArguments

// When the runner dies, the stdin of its test processes closes. Each then sends itself SIGTERM. A test can
// handle this signal to stop the processes that it started.
if (isTestFile) {
  process.stdin.on('close', () => process.kill(process.pid, 'SIGTERM'))
  process.stdin.resume()
  process.stdin.unref()
}
