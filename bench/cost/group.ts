// One process of a pair (../cost.ts). Its arguments are the folder of a build, and the name of a workload.

import { serveCommands } from '../support/line-program.ts'
import { callers, type WorkloadName, workloads } from './workloads.ts'

const [root = '', workload] = process.argv.slice(2)
const call = await workloads[workload as WorkloadName](root)

async function makeCalls(count: number): Promise<void> {
  let remaining = count
  const runCaller = async (caller: number): Promise<void> => {
    while (remaining-- > 0) await call(caller)
  }

  await Promise.all(Array.from({ length: callers }, (_, caller) => runCaller(caller)))
}

await serveCommands({
  'warm-up': makeCalls,

  /** Returns the CPU time per call, in microseconds, of all threads. */
  async measure(count: number): Promise<number> {
    const cpuAtStart = process.cpuUsage()
    await makeCalls(count)
    const { user, system } = process.cpuUsage(cpuAtStart)

    // Keep going, or the slower build would have the core and its caches to itself for its last calls.
    void makeCalls(Number.POSITIVE_INFINITY)
    return (user + system) / count
  },
})

// The parent has exited.
process.exit()
