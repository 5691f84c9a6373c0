// The job service together with the privileged process.

import { appendFileSync, chmodSync, chownSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { JobSpec } from '@quorate/client'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { jobs, type RunnerOptions } from '@quorate/jobs'
import { type JobsReplica, outputOf, type Run, runJobs } from '@quorate/jobs/internal'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { servePrivileged } from '../support/privileged.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const isRoot = process.getuid?.() === 0
const rootTest = isRoot ? test : test.skip
if (!isRoot) console.log('The tests of the privileged process are skipped. They need root.')

async function openNode(options: RunnerOptions): Promise<JobsReplica> {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica = await openReplica({ machine: jobs, group: 'jobs', transport, voters: [1] })
  await replica.ready()

  runJobs(replica, { warn: () => {}, ...options })
  await waitUntil(() => replica.state.nodes.has('1'))
  return replica
}

/** Runs a job to completion. Returns its status, followed by its message or its output. */
async function runOnce(replica: JobsReplica, spec: JobSpec): Promise<string> {
  const name = `job-${replica.state.lastRun}`
  await replica.submit.put({ name, spec, condition: 'any', by: 'ann' })
  await replica.submit.run({ name, by: 'ann' })

  const find = (): Run => [...replica.state.runs].find(([, run]) => run.job === name)?.[1] as Run
  await waitUntil(() => find().endedMs !== null)
  return `${find().status}: ${find().message || outputOf(replica.state, find())}`
}

rootTest('a run waits until root has listed its user', async () => {
  await using privileged = await servePrivileged(['nobody'])
  await using replica = await openNode({ privileged: privileged.socket })
  const waiting = runOnce(replica, { command: 'id -un', user: 'daemon' })

  await waitUntil(() => replica.state.openRuns === 1)
  is(await runOnce(replica, { command: 'id -un' }), 'succeeded: nobody\n')

  appendFileSync(privileged.usersFile, 'daemon\n')
  is(await waiting, 'succeeded: daemon\n')
})

rootTest("commands and requests can use only the secret files that the job's user may read", async () => {
  await using privileged = await servePrivileged(['nobody', 'daemon'])
  await using replica = await openNode({ privileged: privileged.socket })
  const folder = temporaryFolder('secrets')
  const key = join(folder, 'key')

  chmodSync(folder, 0o755)
  writeFileSync(key, 'http://127.0.0.1:1/', { mode: 0o600 })
  // The user daemon has uid and gid 1.
  chownSync(key, 1, 1)

  // Nothing listens on port 1, so ECONNREFUSED shows that the request got past reading the file.
  const specs: readonly [JobSpec, RegExp][] = [
    [{ command: 'echo $KEY', envFiles: { KEY: key } }, /^succeeded: http/],
    [{ request: { urlFile: key } }, /ECONNREFUSED/],
    [{ request: { url: 'http://127.0.0.1:1/', headerFiles: { key } } }, /ECONNREFUSED/],
  ]

  for (const [spec, ifPermitted] of specs) {
    match(await runOnce(replica, spec), /^failed: .* the user nobody may not read it$/)
    match(await runOnce(replica, { ...spec, user: 'daemon' }), ifPermitted)
  }
})

rootTest(
  'a node offers no commands if its privileged process is down, or if they would run as root',
  async () => {
    const warnings: string[] = []
    await using down = await openNode({ privileged: '/nowhere', warn: (message) => warnings.push(message) })
    await using asRoot = await openNode({})

    await waitUntil(() => warnings.length > 0)

    match(warnings[0] ?? '', /runs no commands .* ENOENT \/nowhere/)
    // The label 'command' is missing.
    for (const replica of [down, asRoot]) equal(replica.state.nodes.get('1')?.labels, ['node 1', 'request'])
  },
)

test.run()
