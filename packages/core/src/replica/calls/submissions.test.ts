// Deadlines, signals, back-pressure and closing. Each command settles exactly once.

import { getEventListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { QuorateError } from '../../errors.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { CommandBatch, encodeCommand } from '../../machine/run/commands.ts'
import { type Cluster, type CounterReplica, counter, failureOf, onCluster } from '../cluster.test-support.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import { onAbort } from './call-options.ts'
import { Submissions } from './submissions.ts'

const test = suite('open calls')
type Three = [CounterReplica, CounterReplica, CounterReplica]

/** Node 1 receives nothing from the others, but its view does not change, so its commands stay in flight. */
async function withHungOthers(cluster: Cluster): Promise<Three> {
  const replicas = (await cluster.openAll()) as Three
  cluster.network.withhold(1, [2, 3])
  return replicas
}

/** Cuts off node 1. Without a majority, it does not send its commands. */
async function withoutQuorum(cluster: Cluster, options = {}): Promise<Three> {
  const replicas = (await cluster.openAll(() => options)) as Three
  cluster.network.partition([[1], [2, 3]])
  await waitUntil(() => !replicas[0].status.primary, 'node 1 knows that it is alone')
  return replicas
}

test(
  'a command that was not sent before its deadline is never applied',
  onCluster(async (cluster) => {
    const [replica] = await withoutQuorum(cluster)

    assert.is(await failureOf(replica.with({ deadlineMs: 20 }).submit.add(1)), 'DeadlineExceeded unapplied')
    assert.is(replica.status.pending.commands, 0)

    cluster.network.heal()
    assert.is(await replica.submit.add(2), 2)
  }),
)

test(
  'a command that was sent may still be applied after its deadline',
  onCluster(async (cluster) => {
    const [replica] = await withHungOthers(cluster)

    assert.is(await failureOf(replica.with({ deadlineMs: 20 }).submit.add(1)), 'DeadlineExceeded unknown')
    assert.is(replica.status.pending.commands, 1)

    cluster.network.release(1)
    // The total includes the 1 from the command that timed out.
    assert.is(await replica.submit.add(2), 3)
    assert.is(replica.status.pending.commands, 0)
  }),
)

test(
  'a command that was not sent before its signal fires is never applied',
  onCluster(async (cluster) => {
    const [replica] = await withoutQuorum(cluster)
    const controller = new AbortController()
    const { signal } = controller
    const command = replica.with({ signal }).submit.add(1)
    const ready = replica.ready({ signal })

    controller.abort(new Error('the user left'))
    const error = await command.catch((thrown: unknown) => thrown)
    assert.match(String(error), /The signal fired before the command was sent/)
    assert.match(String((error as Error).cause), /the user left/)
    assert.is(await failureOf(ready), 'Aborted')
    assert.is(await failureOf(replica.with({ signal }).submit.add(1)), 'Aborted unapplied')

    cluster.network.heal()
    assert.is(await replica.submit.add(2), 2)
  }),
)

test(
  'a signal that fires after a command was sent leaves its outcome unknown',
  onCluster(async (cluster) => {
    const [replica] = await withHungOthers(cluster)
    const controller = new AbortController()
    const command = replica.with({ signal: controller.signal }).submit.add(1)

    await sleep(20)
    controller.abort()

    assert.is(await failureOf(command), 'Aborted unknown')
  }),
)

test(
  'reads can have deadlines and signals',
  onCluster(async (cluster) => {
    const [replica] = await withHungOthers(cluster)

    assert.is(await failureOf(replica.read((state) => state.value, { deadlineMs: 20 })), 'DeadlineExceeded')

    const controller = new AbortController()
    const read = replica.with({ signal: controller.signal }).read((state) => state.value)
    controller.abort()
    assert.is(await failureOf(read), 'Aborted')
    assert.is(
      await failureOf(replica.read((state) => state.value, { deadlineMs: Number.NaN })),
      'BadOption unapplied',
    )
    assert.is(replica.status.pending.reads, 0)
  }),
)

const isBadOption = ({ code, outcome }: QuorateError): boolean =>
  code === 'BadOption' && outcome === 'unapplied'

test(
  'an invalid deadline or signal is rejected before anything is sent',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as Three

    const invalidOptions = [
      { deadlineMs: -1 },
      { deadlineMs: '5' },
      { signal: new AbortController() },
      { signal: null },
      { deadline: 5 },
      null,
      5,
    ]

    for (const options of invalidOptions) {
      assert.throws(() => replica.with(options as never), isBadOption)
      assert.is(await failureOf(replica.read(() => 1, options as never)), 'BadOption unapplied')
      assert.is(await failureOf(replica.ready(options as never)), 'BadOption unapplied')
    }

    assert.is(await replica.with({ deadlineMs: Number.POSITIVE_INFINITY }).submit.add(1), 1)
  }),
)

test(
  'many calls can share one signal without a Node.js warning',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll()) as Three
    const warnings: Error[] = []
    const recordWarning = (warning: Error) => warnings.push(warning)
    process.on('warning', recordWarning)

    const { signal } = new AbortController()
    await Promise.all(Array.from({ length: 50 }, () => replica.with({ signal }).submit.add(1)))
    await sleep(5)
    process.off('warning', recordWarning)

    assert.equal(warnings, [])
  }),
)

test(
  'commands above openCommandsMax wait, and are sent in order',
  onCluster(async (cluster) => {
    const [replica] = await withoutQuorum(cluster, { limits: { openCommandsMax: 10 } })
    const responses = Array.from({ length: 25 }, () => replica.submit.add(1))

    const expiring = failureOf(replica.with({ deadlineMs: 20 }).submit.add(1000))
    assert.equal(
      { ...replica.status.pending },
      { commands: 26, waiting: 16, bytes: replica.status.pending.bytes, reads: 0 },
    )
    assert.is(await expiring, 'DeadlineExceeded unapplied')
    assert.is(replica.status.pending.waiting, 15)

    cluster.network.heal()
    assert.equal(
      await Promise.all(responses),
      Array.from({ length: 25 }, (_, i) => i + 1),
    )
    assert.equal(replica.status.pending, { commands: 0, waiting: 0, bytes: 0, reads: 0 })
  }),
)

test(
  "with overload: 'reject', commands above openCommandsMax are rejected until others complete",
  onCluster(async (cluster) => {
    const overload = { overload: 'reject', limits: { openCommandsMax: 3 } }
    const [replica] = await withoutQuorum(cluster, overload)
    const responses = [1, 2, 3].map((by) => replica.with(by === 1 ? { deadlineMs: 50 } : {}).submit.add(by))

    const first = failureOf(responses[0] as Promise<number>)
    assert.is(await failureOf(replica.submit.add(4)), 'Overloaded unapplied')
    assert.is(await first, 'DeadlineExceeded unapplied')

    const fourth = replica.submit.add(4)
    cluster.network.heal()
    // The running totals of 2, 3 and 4. The expired command was never applied.
    assert.equal(await Promise.all([...responses.slice(1), fourth]), [2, 5, 9])
  }),
)

test(
  'openBytesMax limits the total size of open commands, and a larger command is sent alone',
  onCluster(async (cluster) => {
    const overload = { overload: 'reject', limits: { openBytesMax: 1000 } }
    const [replica] = await withoutQuorum(cluster, overload)

    const large = replica.submit.register('x'.repeat(5000))
    assert.is(await failureOf(replica.submit.add(1)), 'Overloaded unapplied')

    cluster.network.heal()
    assert.equal(await large, { place: 1 })
    assert.is(await replica.submit.add(1), 1)
  }),
)

test(
  'openCommandsMax also limits reads, including abandoned ones',
  onCluster(async (cluster) => {
    const [replica] = (await cluster.openAll(() => ({ limits: { openCommandsMax: 5 } }))) as Three

    cluster.network.withhold(1, [2, 3])
    const read = () => replica.read((state) => state.value, { deadlineMs: 20 })
    assert.equal(await Promise.all(Array.from({ length: 6 }, () => failureOf(read()))), [
      ...Array.from({ length: 5 }, () => 'DeadlineExceeded'),
      'Overloaded',
    ])
    assert.is(await failureOf(read()), 'Overloaded')

    cluster.network.release(1)
    await replica.submit.add(1)
    assert.is(await replica.read((state) => state.value), 1)
  }),
)

test('a command that does not fit into one message is rejected', async () => {
  const network = new MemoryNetwork({ nodes: [1], messageBytesMax: 10_000 })
  const transport = network.node(1)

  const replica = await openReplica({ machine: counter, group: 'small', transport, voters: [1] })
  assert.is(await failureOf(replica.submit.register('x'.repeat(9500))), 'BadOption unapplied')

  // Together, these commands do not fit either. They are sent in several messages.
  const names = Array.from({ length: 40 }, (_, i) => `${i}`.repeat(400))
  await Promise.all(names.map((name) => replica.submit.register(name)))
  assert.equal(replica.state.names, names)

  await replica.close()
})

test(
  '`close` rejects every pending call, and reports which commands may still be applied',
  onCluster(async (cluster) => {
    const [replica, second] = (await cluster.openAll(() => ({ limits: { openCommandsMax: 3 } }))) as Three

    cluster.network.withhold(1, [2, 3])
    const sent = [1, 2].map((by) => failureOf(replica.submit.add(by)))
    await sleep(20)
    const unsent = [3, 4].map((by) => failureOf(replica.submit.add(by)))
    const read = failureOf(replica.read((state) => state.value))
    await replica.close()

    assert.equal(await Promise.all(sent), ['Closed unknown', 'Closed unknown'])
    assert.equal(await Promise.all(unsent), ['Closed unapplied', 'Closed unapplied'])
    assert.is(await read, 'Closed')
    assert.is(await failureOf(replica.submit.add(5)), 'Closed unapplied')
    assert.is(await failureOf(replica.ready()), 'Closed')

    // The commands that were sent have reached the others.
    await waitUntil(() => second.state.value === 3, 'the commands that were sent')
  }),
)

test(
  '`close` can be called twice, and `await using` closes a replica',
  onCluster(async (cluster) => {
    const [first, second] = (await cluster.openAll()) as Three

    await Promise.all([first.close(), first.close()])
    await first[Symbol.asyncDispose]()
    await waitUntil(() => second.status.members.length === 2, 'the first replica has left')
  }),
)

/** Submissions without a replica. `sent` has the names of the commands that the engine has received. */
function createSubmissions(openCommandsMax: number, openBytesMax: number) {
  const sent: string[] = []
  const submissions = new Submissions({
    overload: 'wait',
    clock: systemClock,
    commandBytesMax: 10_000,
    version: () => 1,
    limits: () => ({ openCommandsMax, openBytesMax }),
    input(input) {
      if (input.type !== 'submit') return
      const command = new CommandBatch(input.command, 1)
      command.prepare(0)
      sent.push(String(command.name))
    },
  })

  const submit = (name: string, bytes: number, signal?: AbortSignal) =>
    submissions
      .submit(
        () => ({ name, rawInput: null, variants: [{ input: 'x'.repeat(bytes) }], versionError: null }),
        {
          signal,
        },
      )
      .catch(() => {})

  const respond = (number: number) => submissions.complete([{ type: 'result', number, result: null }], [])
  return { sent, submissions, submit, respond }
}

test('waiting commands are admitted in order as others complete', () => {
  const { sent, submissions, submit, respond } = createSubmissions(2, 1000)

  for (const name of ['a', 'b', 'c', 'd']) void submit(name, 10)
  assert.equal(sent, ['a', 'b'])

  // Requests 1 and 2 (`a` and `b`) get the command numbers from 1, by which `respond` refers to them.
  submissions.markSent(1, [1, 2])
  respond(1)
  assert.equal(sent, ['a', 'b', 'c'])

  respond(2)
  assert.equal(sent, ['a', 'b', 'c', 'd'])
})

test('a small command does not overtake a large one that is waiting', () => {
  const { sent, submissions, submit } = createSubmissions(10, 1000)
  const { signal, abort } = createAborter()

  void submit('first', 600)
  void submit('large', 600, signal)
  void submit('small', 1)
  assert.equal(sent, ['first'])

  abort()
  assert.equal(sent, ['first', 'small'])
  assert.equal([submissions.pending.commands, submissions.pending.waiting], [2, 0])
})

test('a command above openBytesMax is admitted when no other is open', () => {
  const { sent, submissions, submit, respond } = createSubmissions(10, 100)

  void submit('large', 500)
  void submit('small', 1)
  assert.equal(sent, ['large'])

  submissions.markSent(1, [1])
  respond(1)
  assert.equal(sent, ['large', 'small'])
  assert.equal(submissions.pending, { commands: 1, waiting: 0, bytes: encodeCommand('small', 'x').length })
})

// `onAbort`

test('onAbort calls each listener once, except those that were removed', () => {
  const { signal, abort } = createAborter()
  const calls: string[] = []
  onAbort(signal, () => calls.push('first'))
  const unsubscribe = onAbort(signal, () => calls.push('ended'))
  onAbort(signal, () => calls.push('last'))

  unsubscribe()
  abort()
  abort()

  assert.equal(calls, ['first', 'last'])
})

test('onAbort adds only one listener to a signal, and removes it when the last call completes', () => {
  const { signal } = createAborter()

  const unsubscribers = Array.from({ length: 50 }, () => onAbort(signal, () => {}))
  assert.is(getEventListeners(signal, 'abort').length, 1)

  for (const unsubscribe of unsubscribers) unsubscribe()
  assert.is(getEventListeners(signal, 'abort').length, 0)
})

test('removing a listener twice does not affect other listeners', () => {
  const { signal, abort } = createAborter()
  const calls: string[] = []
  const unsubscribe = onAbort(signal, () => calls.push('ended'))

  unsubscribe()
  onAbort(signal, () => calls.push('again'))
  unsubscribe()
  abort()

  assert.equal(calls, ['again'])
})

function createAborter(): { readonly signal: AbortSignal; abort(): void } {
  const controller = new AbortController()
  return { signal: controller.signal, abort: () => controller.abort() }
}

test.run()
