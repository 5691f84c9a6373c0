// Loaded first in each process of a test run, by `node --import`.

import { register } from 'node:module'
import { isTestFile, testArguments } from './hooks.mjs'

register('./hooks.mjs', import.meta.url)

// The runner has further arguments. It must not pass them on to the processes that it starts.
process.execArgv = testArguments

// When the runner dies, the stdin of its test processes closes. Each then sends itself SIGTERM. A test can handle this
// signal to stop the programs that it has started.
if (isTestFile) {
  process.stdin.on('close', () => process.kill(process.pid, 'SIGTERM'))
  process.stdin.resume()
  process.stdin.unref()
}
