// The example as users run it: on a host without Corosync, and unchanged on three daemons.

import { appendFileSync, cpSync, symlinkSync } from 'node:fs'
import { resolve } from 'node:path'
import { LockClient, StoreClient } from '@quorate/client'
import { clusterTest, needsRoot } from '@quorate/test-support/cluster-test'
import { fillingDisk } from '@quorate/test-support/failing-disk'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { follow } from '@quorate/test-support/terminal'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'

const test = clusterTest('the Hono example')
const asRoot = clusterTest('a node without root', needsRoot)
const folder = temporaryFolder('hono')
const main = 'examples/hono/main.ts'
const socket = '/run/shop/operator'

/** Starts the application on one host. */
function start(host: ClusterNode, storage = `${folder}/${host.id}`, args = [...process.execArgv, main]) {
  const env = { ...process.env, STATE_DIRECTORY: storage }
  return follow(host.spawn(process.execPath, args, { env }))
}

const curl = async (host: ClusterNode, path: string, ...options: string[]): Promise<string> =>
  (await host.exec('curl', ['-sf', `http://127.0.0.1:3000${path}`, ...options])).stdout

const waitForGreeting = (host: ClusterNode, text: string) =>
  waitUntil(async () => (await curl(host, '/')) === text, `node ${host.id} says ${text}`)

/** Returns the fencing token. */
const report = async (host: ClusterNode): Promise<number> =>
  JSON.parse(await waitUntil(() => curl(host, '/report', '-XPOST'))).fencingToken

async function quorate(
  host: ClusterNode,
  command: string,
  access: NodeJS.ProcessEnv = { QUORATE_OPERATOR: socket },
): Promise<string> {
  const args = [...process.execArgv, 'services/quorate/src/main.ts', ...command.split(' ')]
  const env = { ...process.env, ...access }

  const { code, stdout, stderr } = await host.exec(process.execPath, args, { env })
  is(code, 0, stdout + stderr)
  return stdout
}

test('without Corosync, it needs --dev, and keeps its data and its jobs when tsx restarts it', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 1 })
  const laptop = cluster.node(1)
  await laptop.daemon.stop()

  const failed = start(laptop)
  equal(await failed.exit, [1, null])
  match(failed.output, 'add the option dev: true')

  const copy = `${folder}/main.mts`
  cpSync(main, copy)
  symlinkSync(resolve('node_modules'), `${folder}/node_modules`)
  const watch = ['node_modules/tsx/dist/cli.mjs', 'watch', '--conditions=@quorate/source', copy, '--dev']
  await using app = start(laptop, `${folder}/laptop`, watch)
  const playground = await app.expect(/Open (\S+) in a browser.*Clean-up/s)

  await quorate(laptop, `kv put shop/greeting Welcome --url http://127.0.0.1:8090`, {
    QUORATE_TOKEN: playground.split('#token=')[1],
  })
  await waitForGreeting(laptop, 'Welcome')
  const token = await report(laptop)

  appendFileSync(copy, '// A save\n')
  is(await app.expect(/Restarting.*Open (\S+) in a browser.*port 3000/s), playground)
  is(await curl(laptop, '/'), 'Welcome')
  ok((await report(laptop)) > token)

  const restartOffset = app.output.lastIndexOf('port 3000')
  await waitUntil(() => app.output.includes('Clean-up', restartOffset), 'a job runs after the save')
})

test('on three daemons, it keeps working through a SIGKILL and a partition', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const one = cluster.node(1)
  const two = cluster.node(2)
  const three = cluster.node(3)

  const first = start(one)
  const second = start(two)
  const third = start(three)
  const apps = [first, second, third]
  for (const app of apps) await app.expect(/listens on no port.*port 3000/s)
  let token = 0

  async function reportConcurrently(...hosts: ClusterNode[]): Promise<void> {
    const tokens = await Promise.all(hosts.map(report))
    ok(Math.min(...tokens) > token && new Set(tokens).size === hosts.length, `${tokens} after ${token}`)
    token = Math.max(...tokens)
  }

  const listRuns = (instances = apps) =>
    instances.flatMap(({ output }) => output.match(/Clean-up \d+/g) ?? [])

  async function waitForNextRun(...instances: typeof apps): Promise<void> {
    const { length } = listRuns(instances)
    await waitUntil(() => listRuns(instances).length > length)
  }

  await reportConcurrently(one, two, three)
  await waitForNextRun(...apps)
  is(JSON.parse(await quorate(one, 'status --json')).quorum, true)

  first.child.kill('SIGKILL')
  await quorate(two, 'kv put shop/greeting Welcome')
  await waitForGreeting(three, 'Welcome')
  await reportConcurrently(two, three)
  await waitForNextRun(second, third)

  const restarted = start(one)
  await waitForGreeting(one, 'Welcome')

  // Another process on node 3 holds the lock, so other nodes get it only when that host's sessions expire.
  await using locks = new LockClient({ urls: [`unix:${three.path(socket)}`], deadlineMs: hangLimitMs })
  const held = await locks.acquire('report')

  await cluster.partition([[1, 2], [3]])
  await reportConcurrently(one, two)
  is(held.signal.aborted, true)
  await quorate(one, 'kv put shop/greeting Hi')
  await waitForNextRun(restarted, second)

  // The isolated node still serves the old greeting, but cannot get the lock for a report.
  equal([await curl(three, '/'), await curl(three, '/report', '-XPOST')], ['Welcome', ''])

  await cluster.heal()
  await waitForGreeting(three, 'Hi')
  await reportConcurrently(one, two, three)

  await quorate(three, `backup ${folder}/backup`)
  await quorate(three, `restore ${folder}/backup ${folder}/restored`)

  // No run was executed twice.
  const runs = listRuns([...apps, restarted])
  equal(runs, [...new Set(runs)])

  for (const app of [restarted, second, third]) {
    app.child.kill()
    equal(await app.exit, [0, null], app.output)
  }
})

test('a second process does not disturb the first, which exits when its replica stops', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 1 })
  const host = cluster.node(1)
  const disk = await fillingDisk(host)
  const app = start(host, disk.path)
  await app.expect(/port 3000/)

  const twin = start(host, disk.path)
  equal(await twin.exit, [1, null])
  match(twin.output, `is in use by process ${app.child.pid}`)

  {
    await using waiting = start(host, `${folder}/other`)
    await waiting.expect(/vote/)
  }
  await report(host)

  await disk.fail()
  await using store = new StoreClient({ urls: [`unix:${host.path(socket)}`], deadlineMs: 1_000 })
  // The log has preallocated some space, so the first writes may still succeed.
  await waitUntil(async () => {
    await Promise.allSettled([store.put('ballast', 'x'.repeat(250_000))])
    return app.child.exitCode !== null
  })
  equal(await app.exit, [1, null])
  match(app.output, "code: 'StorageFailed'")
})

asRoot(
  'the error messages guide a user to a running node, and failed starts leave nothing open',
  async () => {
    await using cluster = await CorosyncCluster.start({ nodes: 1 })
    const host = cluster.node(1)

    async function attempt(): Promise<string> {
      const app = follow(
        host.spawn(process.execPath, [...process.execArgv, 'test/support/programs/unprivileged-node.ts']),
      )
      equal(await app.exit, [0, null], app.output)
      return app.output
    }

    const [, grantCommand = ''] = /run as root: (.*-R)/.exec(await attempt()) ?? []
    await host.exec('sh', [
      '-c',
      `chmod 755 /run; mkdir -p /etc/corosync/uidgid.d; ${grantCommand.replaceAll('NAME', 'nobody')}`,
    ])
    match(
      await attempt(),
      "Create its folder for this user, or choose another path with the option 'operator'",
    )

    // A trial run as root leaves this folder behind.
    await host.exec('install', ['-d', '-m', '700', '/run/shop'])
    match(await attempt(), 'Create its folder for this user')

    await host.exec('install', ['-d', '-o', 'nobody', '/run/shop'])
    match(await attempt(), /unix:\/run\/shop\/operator.*already has a node/s)
  },
)

test.run()
asRoot.run()
