import { defineMachine, openReplica } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, match, throws } from 'uvu/assert'
import { VirtualCluster, type VirtualPorts } from './cluster.ts'

const test = suite('virtual cluster')

const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: { add: (state, by: number) => (state.value += by) },
})

const nodes = [1, 2, 3]

const startCounters = (driftMax = 0) =>
  VirtualCluster.start({
    nodes,
    driftMax,
    start: (ports) => openReplica({ ...ports, machine: counter, group: 'counter', voters: nodes }),
  })

test('disks keep their content when all processes are killed together', async () => {
  const cluster = await startCounters()

  is(await cluster.service(2).submit.add(3), 3)

  for (const nodeid of nodes) cluster.kill(nodeid)
  is(cluster.services.size, 0)

  await cluster.repair()
  await cluster.clock.advance(10_000)
  is(await cluster.service(1).submit.add(4), 7)

  await cluster.close()
})

test('await using closes the replicas', async () => {
  const cluster = await startCounters()
  const replica = cluster.service(1)

  await cluster[Symbol.asyncDispose]()

  equal([replica.availability, cluster.services.size], ['stopped', 0])
})

test('a paused process applies no commands, and catches up when it resumes', async () => {
  const cluster = await startCounters()
  const first = cluster.service(1)
  const third = cluster.service(3)

  cluster.pause(3)
  equal([...cluster.services.keys()], [1, 2])
  throws(() => cluster.service(3), /No service runs on node 3 now/)

  await first.submit.add(5)
  await cluster.clock.advance(60_000)
  is(third.state.value, 0)

  cluster.continue(3)
  await cluster.clock.advance(10_000)
  is(third.state.value, 5)

  await cluster.close()
})

test('a closed service can be restarted, even if clocks run at different speeds', async () => {
  const cluster = await startCounters(0.01)

  await cluster.service(1).submit.add(1)
  const closing = cluster.closeService(1)
  await cluster.clock.advance(10_000)
  await closing
  equal([...cluster.services.keys()], [2, 3])

  await cluster.repair()
  await cluster.clock.advance(10_000)
  is(cluster.service(1).state.value, 1)

  await cluster.close()
})

test('`close` kills a process that was paused while its service was closing', async () => {
  const start = async ({ clock }: VirtualPorts) => ({
    close: () => new Promise<void>((done) => void clock.setTimer(1000, done)),
  })
  const cluster = await VirtualCluster.start({ nodes, start })

  void cluster.closeService(3)
  cluster.pause(3)
  await cluster.close()

  is(cluster.services.size, 0)
})

test('VirtualCluster.start fails with the error of a service that does not start', async () => {
  const start = async () => {
    throw new Error('no configuration')
  }
  let error: unknown

  await VirtualCluster.start({ nodes, start }).catch((reason) => {
    error = reason
  })

  match(String(error), /no configuration/)
})

test('`repair` throws the error of a failed start once, and then starts the service again', async () => {
  let isBroken = false
  const start = async () => {
    if (isBroken) throw new Error('no configuration')
    return { close: async () => {} }
  }
  const cluster = await VirtualCluster.start({ nodes, start })

  cluster.kill(2)
  isBroken = true
  match(String(await cluster.repair().catch((reason) => reason)), /no configuration/)

  isBroken = false
  await cluster.repair()
  equal([...cluster.services.keys()], nodes)

  await cluster.close()
})

test('`close` throws the error of a failed start that `repair` has not thrown', async () => {
  // Starts succeed while this is `undefined`, and fail once it is a number.
  let failures: number | undefined
  const start = async () => {
    if (failures === undefined) return { close: async () => {} }
    failures += 1
    throw new Error('no configuration')
  }

  const cluster = await VirtualCluster.start({ nodes, start })
  cluster.kill(2)

  // Disturb the cluster at random until it has tried to restart a service.
  for (failures = 0; failures === 0; await cluster.clock.advance(100)) cluster.disturb()

  match(String(await cluster.close().catch((reason) => reason)), /no configuration/)
})

test.run()
