// Checks the guarantees of the testkit's `CorosyncCluster` by running processes on its nodes.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import * as assert from 'uvu/assert'
import { clusterTest, shortTokenMs } from '../support/cluster-test.ts'
import { measureRoundTrips, programArgs, UdpLines } from '../support/node-programs.ts'
import { networksBelow, processesIn } from '../support/processes.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('CorosyncCluster')

let cluster: CorosyncCluster

// These run on nodes 1 and 2, and also respond to `measureRoundTrips`.
let one: UdpLines
let two: UdpLines

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: shortTokenMs })
  one = await UdpLines.start(cluster.node(1))
  two = await UdpLines.start(cluster.node(2))
})

test.after(() => cluster?.close())

async function readTokenTimeout(node: ClusterNode): Promise<string | undefined> {
  const { stdout } = await node.exec('corosync-cmapctl', ['-g', 'runtime.config.totem.token'])
  return /= (\d+)/.exec(stdout)?.[1]
}

function rejectionMessage(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'no error',
    (error: Error) => error.message,
  )
}

function sharedMemoryFiles(): string[] {
  return readdirSync('/dev/shm').filter((name) => name.startsWith('qb-'))
}

test('a cluster starts with three quorate nodes in one ring', async () => {
  for (const node of cluster.nodes) {
    const status = await node.status()
    assert.equal(status?.members, [1, 2, 3])
    assert.is(status?.quorate, true)
  }
})

test("a process on a node has the node's network, host name and files, and the test's working directory", async () => {
  const { stdout, code } = await cluster.node(2).exec('sh', ['-c', 'hostname; pwd; ip -o -4 address'])

  const [hostname, directory, ...addresses] = stdout.split('\n')
  assert.is(code, 0)
  assert.is(hostname, 'node2')
  assert.is(directory, process.cwd())
  assert.match(addresses.join(), new RegExp(` ${cluster.node(2).address}/24 `))

  const conf = await cluster.node(2).exec('cat', ['/etc/corosync/corosync.conf'])
  assert.is(conf.stdout, readFileSync(cluster.node(2).path('/etc/corosync/corosync.conf'), 'utf8'))
})

test('exec passes input and returns output and exit code', async () => {
  const node = cluster.node(1)

  const { stdout, stderr, code } = await node.exec('sh', ['-c', 'cat; echo oh >&2; exit 3'], { input: 'in' })

  assert.equal([stdout, stderr, code], ['in', 'oh\n', 3])
  // 127 is the exit code for "command not found".
  assert.is((await node.exec('no-such-program')).code, 127)
})

test('exec kills a command that times out and reports it, even if another process keeps the output open', async () => {
  const result = await cluster
    .node(2)
    .exec('sh', ['-c', 'echo begun; sleep 100; echo ended'], { timeoutMs: 10_000 })

  assert.equal(result, { stdout: 'begun\n', stderr: '', code: null, signal: 'SIGKILL', timedOut: true })
})

test("spawn returns a child process that has the command's pid and receives signals", async () => {
  const child = cluster
    .node(1)
    .spawn('sh', ['-c', 'trap "echo caught; exit 5" TERM; echo $$; while :; do sleep 0.05; done'])

  const [line] = (await once(child.stdout, 'data')) as [Buffer]
  assert.is(Number(line.toString()), child.pid)

  child.kill('SIGTERM')
  const [caught] = (await once(child.stdout, 'data')) as [Buffer]
  const [code] = await once(child, 'exit')
  assert.equal([caught.toString(), code], ['caught\n', 5])
})

test('the command to enter a node works', async () => {
  const shell = spawn('sh', ['-c', cluster.node(3).enterCommand])

  shell.stdin.end('hostname\n')
  const [output] = (await once(shell.stdout, 'data')) as [Buffer]

  assert.is(output.toString(), 'node3\n')
})

test('each side of a partition forms a ring, and the rings merge when the network is restored', async () => {
  await cluster.partition([[1], [2, 3]])
  await Promise.all([cluster.waitForRing([1]), cluster.waitForRing([2, 3])])
  await Promise.all([cluster.waitForInquorate([1]), cluster.waitForQuorate([2, 3])])

  await cluster.heal()
  await cluster.waitForRing([1, 2, 3])
  await cluster.waitForQuorate()
})

test('blocking one direction drops all of its packets, and leaves the other direction intact', async () => {
  await cluster.block(1, 2)
  one.send(cluster.node(2), 'lost')
  two.send(cluster.node(1), 'backwards')
  assert.is(await one.received(), 'backwards')

  await cluster.unblock(1, 2)
  one.send(cluster.node(2), 'after')
  assert.is(await two.received(), 'after')
})

test('delay and loss apply as requested', async () => {
  const measure = () => measureRoundTrips(cluster.node(1), cluster.node(2), 400)

  // A busy host can make any packet later, so only lower bounds are certain.
  await cluster.impair({ from: [1], delayMs: 30, jitterMs: 10 })
  const delayed = await measure()
  assert.ok(delayed.minMs >= 19, `shortest: ${delayed.minMs} ms`)
  assert.ok(delayed.medianMs > 27, `30 ± 10 ms one way: ${delayed.medianMs} ms`)
  assert.is(delayed.lostRatio, 0)

  await cluster.impair({ delayMs: 20, lossRatio: 0.2 })
  const delayedAndLossy = await measure()
  assert.ok(delayedAndLossy.minMs >= 39, `20 ms each way: ${delayedAndLossy.minMs} ms`)
  // Each way loses 20 %, so 36 % of round trips fail. With 400 packets, 0.1 is four standard deviations.
  assert.ok(Math.abs(delayedAndLossy.lostRatio - 0.36) < 0.1, `lost: ${delayedAndLossy.lostRatio}`)
})

test('a block also stops packets that an impairment delays', async () => {
  await cluster.impair({ delayMs: 5 })
  await cluster.block(1, 2)
  assert.is((await measureRoundTrips(cluster.node(1), cluster.node(2), 10)).lostRatio, 1)

  await cluster.heal()
  assert.is((await measureRoundTrips(cluster.node(1), cluster.node(2), 10)).lostRatio, 0)
})

test('an impairment applies in one direction only, until unimpair removes it', async () => {
  await cluster.unimpair()
  await cluster.impair({ from: [1], lossRatio: 1 })

  one.send(cluster.node(2), 'lost')
  two.send(cluster.node(1), 'backwards')
  assert.is(await one.received(), 'backwards')

  await cluster.unimpair()
  one.send(cluster.node(2), 'after')
  assert.is(await two.received(), 'after')

  await cluster.waitForRing([1, 2, 3])
})

test('a killed daemon leaves the ring and returns after its restart', async () => {
  const { daemon } = cluster.node(3)

  await daemon.kill()
  assert.equal([daemon.running, daemon.pid], [false, undefined])
  assert.match(await rejectionMessage(daemon.kill()), /daemon of node3 is not running/)

  await cluster.waitForRing([1, 2])
  await daemon.start()
  assert.match(await rejectionMessage(daemon.start()), /running already/)

  await cluster.waitForRing([1, 2, 3])
})

test('a paused daemon is expelled, does not respond, and rejoins when it resumes', async () => {
  const { daemon } = cluster.node(2)

  await daemon.kill('SIGSTOP')
  await cluster.waitForRing([1, 3])

  assert.is(await cluster.node(2).status(), undefined)
  assert.is(daemon.running, true)

  await daemon.kill('SIGCONT')
  await cluster.waitForRing([1, 2, 3])
})

test('restart shuts a daemon down normally, and starts a new process', async () => {
  const { daemon } = cluster.node(1)
  const pid = daemon.pid
  const from = cluster.node(1).log().length

  await daemon.restart()

  assert.is.not(daemon.pid, pid)

  await cluster.node(1).waitForLog(/Corosync Cluster Engine exiting normally/, { from })
  await cluster.waitForRing([1, 2, 3])
})

test('a reload on one node applies the changed configuration on all nodes', async () => {
  assert.is(await readTokenTimeout(cluster.node(3)), `${shortTokenMs}`)

  // A long timeout, because the following tests need a stable ring.
  cluster.configure((conf) => conf.set('totem.token', 10_000))
  assert.is(await readTokenTimeout(cluster.node(3)), `${shortTokenMs}`)

  await cluster.node(1).reload()
  for (const node of cluster.nodes) {
    await waitUntil(async () => (await readTokenTimeout(node)) === '10000')
  }
})

test('a rejected reload reports the reason', async () => {
  cluster.node(1).configure((conf) => conf.set('totem.token', 'soon'))

  assert.match(
    await rejectionMessage(cluster.node(1).reload()),
    /Reload through node1 failed: [\s\S]*totem\.token/,
  )

  cluster.node(1).configure((conf) => conf.set('totem.token', 10_000))
})

test('a wait that times out reports its condition, and the state and last log lines of the nodes', async () => {
  const error = await rejectionMessage(cluster.waitForRing([1, 2], { timeoutMs: 200 }))

  assert.match(error, /Waited 200 ms for a ring with exactly these members: 1, 2\./)
  assert.match(error, /node2: ring \S+ of 1, 2, 3, quorate/)
  assert.match(error, /The last lines of its log:\n\w+ +\d+ [\d:.]+ \w+ +\[/)

  assert.match(
    await rejectionMessage(cluster.node(1).waitForLog(/no such thing/, { timeoutMs: 50 })),
    /no such thing/,
  )
})

test('if a daemon cannot start, starting the cluster fails and leaves nothing behind', async () => {
  const before = networksBelow(process.pid)

  const start = CorosyncCluster.start({ nodes: 2, configure: (conf) => conf.set('totem.token', 'soon') })
  assert.match(
    await rejectionMessage(start),
    /daemon of node\d exited while starting \(exit code \d+\):[\s\S]*totem\.token/,
  )

  await waitUntil(() => networksBelow(process.pid).size === before.size)
  assert.equal(networksBelow(process.pid), before)
})

test('clusters can run side by side, each with its own quorum rules', async () => {
  const [pair, plain] = await Promise.all([
    CorosyncCluster.start({ nodes: 2, quorum: { twoNode: true }, crypto: true }),
    CorosyncCluster.start({ nodes: 2, tokenMs: shortTokenMs }),
  ])
  const ringBefore = (await cluster.node(1).status())?.ringId

  await Promise.all([pair.node(2).daemon.kill(), plain.node(2).daemon.kill()])
  await Promise.all([pair.waitForRing([1]), plain.waitForRing([1])])
  await Promise.all([pair.waitForQuorate([1]), plain.waitForInquorate([1])])
  await Promise.all([pair.close(), plain.close()])

  assert.is((await cluster.node(1).status())?.ringId, ringBefore)
})

test('nothing is left of a cluster whose owner was killed', async () => {
  const files = sharedMemoryFiles()

  const owner = spawn(process.execPath, programArgs('cluster-owner'), {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  assert.is((await createInterface(owner.stdout)[Symbol.asyncIterator]().next()).value, 'up')

  const networks = networksBelow(owner.pid ?? 0)
  assert.is(networks.size, 3, 'two nodes and the switch')
  // Three holders of namespaces, two daemons, the relay for impaired packets, and two `sleep` processes.
  assert.is(processesIn(networks).length, 8)

  owner.kill('SIGKILL')
  await waitUntil(
    () => processesIn(networks).length === 0,
    () => JSON.stringify(processesIn(networks)),
  )
  assert.equal(sharedMemoryFiles(), files)
})

test('close kills everything, including leftover background processes, and is idempotent', async () => {
  await cluster.node(1).exec('sh', ['-c', 'sleep 1000 >/dev/null 2>&1 &'])

  const networks = networksBelow(process.pid)
  // Three nodes and the switch.
  assert.is(networks.size, 4)

  await Promise.all([cluster.close(), cluster.close()])
  await cluster.close()

  // Killed processes take a moment to exit.
  await waitUntil(
    () => processesIn(networks).length === 0,
    () => JSON.stringify(processesIn(networks)),
  )
})

test.run()
