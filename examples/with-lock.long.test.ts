// The lock example's `withLock` under contention on real daemons, with a holder that crashes.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterTest } from '@quorate/test-support/cluster-test'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { follow } from '@quorate/test-support/terminal'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'

const test = clusterTest('withLock on real daemons')

const contendersPerNode = 2
const turnsPerContender = 250
const crashingNode = 3

/** Records each turn in a file that all nodes share. A contender that missed its grant would never finish. */
const contenders = (journal: string, nodeid: number) => `
  import { appendFileSync } from 'node:fs'
  import { setImmediate } from 'node:timers/promises'
  import { openReplica } from '@quorate/core'
  import { cpgTransport } from '@quorate/cpg-transport'
  import { machine } from './examples/lock-service/machine.ts'
  import { withLock } from './examples/lock-service/with-lock.ts'

  const replica = await openReplica({ machine, group: 'locks', transport: cpgTransport(), inMemory: true })
  await replica.ready()
  const record = (event, token) => appendFileSync(${JSON.stringify(journal)}, event + ' ' + token + '\\n')

  async function contend() {
    for (let turn = 0; turn < ${turnsPerContender}; turn++) {
      await withLock(replica, 'backup', async ({ token }) => {
        record('enter', token)
        await setImmediate()

        const crashes = ${nodeid === crashingNode} && turn === 50
        record(crashes ? 'crash' : 'leave', token)
        if (crashes) process.kill(process.pid, 'SIGKILL')
      })
    }
  }

  await Promise.all(Array.from({ length: ${contendersPerNode} }, contend))
  console.log('finished')`

test('more than 1,000 waits miss no grant, and never have two holders', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const journal = join(temporaryFolder('with-lock'), 'journal')

  const terminals = cluster.nodes.map((node) => {
    const args = [...process.execArgv, '--input-type=module', '--eval', contenders(journal, node.id)]
    return follow(node.spawn(process.execPath, args))
  })
  for (const terminal of terminals.slice(0, crashingNode - 1)) await terminal.expect(/finished/)

  const lines = readFileSync(journal, 'utf8').trimEnd().split('\n')
  const events = lines.map((line) => line.split(' ') as [event: string, token: string])
  ok(events.length > 2 * 1000)
  is(events.filter(([event]) => event === 'crash').length, 1)

  // Each turn ends before the next one starts, and has a higher token.
  for (let index = 0; index < events.length; index += 2) {
    const [event, token] = events[index] ?? []
    equal([event, token], ['enter', events[index + 1]?.[1]])
    ok(Number(token) > Number(events[index - 1]?.[1] ?? 0))
  }
})

test.run()
