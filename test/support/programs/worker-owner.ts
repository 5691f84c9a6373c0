// A child process whose worker threads hold all its connections to Corosync. Its main thread imports none of
// our packages, so that native libraries are unloaded when the worker exits.

import { Worker } from 'node:worker_threads'
import { serve } from '../remote.ts'

/** Code that starts tsx in the worker. Empty under the test runner, whose loader covers all threads. */
const loader = process.execArgv.includes('tsx')
  ? `(await import('${import.meta.resolve('tsx/esm/api')}')).register()`
  : ''

const workerUrl = new URL('connected-worker.ts', import.meta.url).href
const source = encodeURIComponent(`${loader}; await import('${workerUrl}')`)

serve({
  /** Runs a worker that stops while its connections are still open. Returns its exit code and its errors. */
  async end(exitMode: 'throw' | 'exit' | 'terminate') {
    const worker = new Worker(new URL(`data:text/javascript,${source}`), { workerData: exitMode })
    const errors: string[] = []
    worker.on('error', ({ message }) => errors.push(message))
    worker.on('message', () => worker.terminate())

    const code = await new Promise((resolve) => worker.on('exit', resolve))
    return [code, ...errors]
  },
})
