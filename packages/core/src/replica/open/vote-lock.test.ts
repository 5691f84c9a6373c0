// Each node has one vote (R2.1). A second voter on a node waits.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { voteLockContract } from '../../contracts/vote-lock.ts'
import { failureOf, onOneNode } from '../cluster.test-support.ts'
import { systemVoteLock } from './vote-lock.ts'

const test = suite('vote lock')

test(
  'a second voter on a node emits a warning that names the lock, and joins after the first was closed',
  onOneNode(async (cluster) => {
    const first = await cluster.open(1)

    await first.submit.add(5)
    const warned = once(process, 'warning')
    const second = cluster.open(1)
    const [warning] = await warned

    assert.is(warning.code, 'QUORATE_VOTE_HELD')
    assert.match(
      warning.message,
      /replica of 'test' on node 1: Another replica .* \(the in-memory vote lock of node 1/,
    )
    assert.is(first.status.members.length, 1)

    await first.close()
    await (await second).ready()
  }),
)

test(
  'learners need no vote',
  onOneNode(async (cluster) => {
    const voter = await cluster.open(1)
    const learner = await cluster.open(1, { role: 'learner' })

    await voter.submit.add(5)
    await waitUntil(() => learner.state.value === 5, 'the learner has applied the command')
  }),
)

test(
  '`openReplica` can be aborted while it waits for the vote',
  onOneNode(async (cluster) => {
    assert.is(await failureOf(cluster.open(1, { signal: AbortSignal.abort() })), 'Aborted')

    const first = await cluster.open(1)
    const controller = new AbortController()
    const second = failureOf(cluster.open(1, { signal: controller.signal }))
    await sleep(10)
    controller.abort(new Error('the service ends'))
    assert.is(await second, 'Aborted')

    await first.close()
    await (await cluster.open(1)).ready()
  }),
)

test(
  'a replica that cannot be opened releases the vote',
  onOneNode(async (cluster) => {
    cluster.network.crashNode(1)

    assert.match(
      String(await cluster.open(1).catch((error: unknown) => error)),
      /The daemon of node 1 is down/,
    )

    cluster.network.restartNode(1)
    await (await cluster.open(1)).ready()
  }),
)

test(
  'an abort has no effect once the replica is open',
  onOneNode(async (cluster) => {
    const controller = new AbortController()
    const replica = await cluster.open(1, { signal: controller.signal })

    controller.abort()

    assert.is(await replica.submit.add(1), 1)
  }),
)

// The lock of the operating system, with real processes that are killed.

const group = `vote-test-${process.pid}`
const holderScript = fileURLToPath(new URL('vote-holder.test-support.ts', import.meta.url))

for (const { name, run } of voteLockContract(systemVoteLock, group)) test(name, run)

interface Holder {
  readonly child: ChildProcess

  /** Returns the next line of output, which starts with `waits` or `holds`. */
  line(): Promise<string>
}

/**
 * Starts a process that opens a voting replica. These processes share the system's vote lock, but no network.
 */
function spawnHolder(groupName: string): Holder {
  const args = [...process.execArgv, holderScript, groupName]
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return { child, line: async () => String((await lines.next()).value) }
}

test('a waiting process gets the vote of a killed process, but not that of a paused one', async () => {
  const first = spawnHolder(`${group}-kill`)
  assert.is(await first.line(), 'holds')

  const second = spawnHolder(`${group}-kill`)
  assert.match(
    await second.line(),
    new RegExp(`^waits for the abstract socket @quorate-vote/${group}-kill/1$`),
  )

  const next = second.line()
  first.child.kill('SIGSTOP')
  // A waiting process retries every 200 ms, so this allows for several attempts.
  assert.is(await Promise.race([next, sleep(600, 'still waits')]), 'still waits')

  first.child.kill('SIGKILL')
  assert.is(await next, 'holds')

  second.child.kill('SIGKILL')
  // Wait for both processes, unless they have already exited.
  await Promise.all(
    [first, second].map(({ child }) => child.exitCode ?? child.signalCode ?? once(child, 'exit')),
  )
})

test('the socket has the same address on all versions of Node', async () => {
  const held = await systemVoteLock.take({ group: `${group}-address`, nodeid: 1 }, { waiting() {} })

  // Some versions of Node pad a short name with NULs, and others accept only the leading NUL, so the lock
  // fills all 108 bytes of the address with spaces. The kernel shows the leading NUL as `@`.
  const address = `@quorate-vote/${group}-address/1`.padEnd(108)

  assert.ok(readFileSync('/proc/net/unix', 'latin1').includes(` ${address}\n`))

  await held.release()
})

test('a waiting process gets a vote that another process releases', async () => {
  const held = await systemVoteLock.take({ group: `${group}-close`, nodeid: 1 }, { waiting() {} })

  const other = spawnHolder(`${group}-close`)
  assert.match(await other.line(), /^waits for/)

  await held.release()
  assert.is(await other.line(), 'holds')

  other.child.kill('SIGKILL')
  await once(other.child, 'exit')
})

test.run()
