// Runs three nodes of a job scheduler in this process, and closes one while it runs a job.
// On a cluster, each node opens one replica, with `transport: cpgTransport()` and a `storage`.
// node --import tsx --conditions=@quorate/source examples/jobs/main.ts

import { EventEmitter, once } from 'node:events'
import { type EffectAttempt, MemoryNetwork, openReplica, type Transport } from '@quorate/core'
import { spawnLeased } from '@quorate/lease/process'
import { type Job, jobs } from './machine.ts'

const voters = [1, 2, 3]
/** Whenever a run starts, emits an event that is named after the job, with the id of the node. */
const begun = new EventEmitter()

async function openNode(nodeid: number, transport: Transport) {
  const replica = await openReplica({ machine: jobs, group: 'jobs', transport, voters })
  replica.perform({
    async runJob({ name, command }: Job, { attempt, token, lease, signal }: EffectAttempt) {
      console.log(`  node ${nodeid} runs '${name}', attempt ${attempt}`)
      begun.emit(name, nodeid)
      // If the command sends this token with its requests, servers can refuse requests of earlier attempts.
      const env = { ...process.env, FENCING_TOKEN: `${token}` }
      const child = spawnLeased('sh', ['-c', command], { lease, env, stdio: 'inherit' })
      const [code] = await once(child, 'exit', { signal })
      if (code !== 0) throw new Error(`'${command}' exited with ${code}`)
      return `done on node ${nodeid}`
    },
  })
  return replica
}

const network = new MemoryNetwork({ nodes: voters })
const nodes = await Promise.all(voters.map((nodeid) => openNode(nodeid, network.node(nodeid))))
type Node = (typeof nodes)[number]
const first = nodes[0] as Node

console.log('A job runs every second, on one of the nodes:')
await first.submit.add({ name: 'hello', cron: '* * * * * *', command: 'echo "    hello"' })
await untilEnded(first, 2)
await first.submit.remove('hello')

console.log('A node that is closed gives its job back, and another node starts it again:')
await first.submit.add({ name: 'slow', cron: '* * * * * *', command: 'sleep 0.5; echo "    slow"' })
const [busy] = await once(begun, 'slow')
await nodes[voters.indexOf(busy)]?.close()
const survivor = nodes.find(({ status }) => status.ended === null) as Node
await untilEnded(survivor, 4)

console.log('Every replica has the history:')
for (const [, { dueAt, job, result }] of survivor.state.history.range({ limit: 4 }))
  console.log(`  ${new Date(dueAt).toISOString()} ${job}: ${result}`)
await Promise.all(nodes.map((node) => node.close()))

/** Waits until `count` runs have ended since the program began. */
async function untilEnded(node: Node, count: number): Promise<void> {
  await new Promise<void>((resolve) => {
    const stop = node.subscribe(
      ({ history }) => history.size,
      (size) => {
        if (size < count) return
        stop()
        resolve()
      },
    )
  })
}
