// Loaded first in each process of a test run, by `node --import`.

import { enableCompileCache, registerHooks } from 'node:module'
import { join } from 'node:path'
import { isTestFile, resolve, testArguments } from './hooks.mjs'

registerHooks({ resolve })

// A run starts hundreds of processes, which would each strip and compile the same files. Code from the cache
// has less precise coverage.
if (!process.env['NODE_V8_COVERAGE']) {
  enableCompileCache(join(import.meta.dirname, '../../node_modules/.cache/quorate-tests'))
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
