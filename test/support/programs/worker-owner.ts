// A program whose worker threads hold all its connections to Corosync. Its main thread imports none of our
// packages, so that native libraries are unloaded when the worker ends.

import { Worker } from 'node:worker_threads'
import { serve } from '../remote.ts'

/**
 * Code that starts tsx in the worker thread. Empty under the test runner, whose loader is active in all
 * threads.
 */
const loader = process.execArgv.includes('tsx')
  ? `(await import('${import.meta.resolve('tsx/esm/api')}')).register()`
  : ''
const program = new URL('connected-worker.ts', import.meta.url).href
const source = encodeURIComponent(`${loader}; await import('${program}')`)

serve({
  /** Starts a worker that ends as `way` says, with open connections. Returns its exit code and its errors. */
  async end(way: 'throw' | 'exit' | 'terminate') {
    const worker = new Worker(new URL(`data:text/javascript,${source}`), { workerData: way })
    const errors: string[] = []
    worker.on('error', ({ message }) => errors.push(message))
    worker.on('message', () => worker.terminate())
    const code = await new Promise((resolve) => worker.on('exit', resolve))
    return [code, ...errors]
  },
})
