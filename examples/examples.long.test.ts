// The three main examples as users run them: in memory, and unchanged on real daemons.

import { type ChildProcess, spawn } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { clusterTest } from '@quorate/test-support/cluster-test'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { follow } from '@quorate/test-support/terminal'
import { run } from '@quorate/test-support/tools'
import { waitUntil } from '@quorate/test-support/wait-until'
import { CorosyncCluster } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'

const onDaemons = clusterTest('the examples on real daemons')
const folder = temporaryFolder('examples')
const newPath = () => `${folder}/${crypto.randomUUID()}`
const ids = [1, 2, 3]
const exampleArgs = (name: string) => [...process.execArgv, `examples/${name}/main.ts`]

/** Sends a request to a node. Returns the body of the response. */
type Curl = (id: number, path: string, ...options: string[]) => Promise<string>

async function startInMemory(name: string) {
  const terminal = follow(spawn('npm', ['run', 'example', '--', name, '--dev', '--port', '0']))
  await terminal.expect(/Ctrl-C/)

  const url = (id: number) => terminal.expect(new RegExp(`^.*Node ${id} listens on (\\S+)`, 's'))
  const curl: Curl = async (id, path, ...options) => run('curl', ['-sS', (await url(id)) + path, ...options])

  async function stop(): Promise<void> {
    terminal.child.kill()
    equal(await terminal.exit, [0, null])
  }

  return { terminal, url, curl, [Symbol.asyncDispose]: stop }
}

async function startOnDaemons(cluster: CorosyncCluster, name: string, ...options: string[]) {
  const terminals = new Map<number, ReturnType<typeof follow>>()
  const terminal = (id: number) => terminals.get(id) as ReturnType<typeof follow>

  async function startEmpty(id: number): Promise<void> {
    const args = [...exampleArgs(name), '--storage', newPath(), ...options]
    terminals.set(id, follow(cluster.node(id).spawn(process.execPath, args)))
    await terminal(id).expect(/listens on/)
  }

  async function kill(id: number): Promise<void> {
    terminal(id).child.kill('SIGKILL')
    await terminal(id).exit
  }

  // A node responds with 503 until it has a majority.
  const curl: Curl = async (id, path, ...options) => {
    const file = newPath()
    const args = ['-sS', '--retry', '6', '-o', file, `http://127.0.0.1:8080${path}`, ...options]
    await cluster.node(id).exec('curl', args)
    return readFileSync(file, 'utf8')
  }

  await Promise.all(ids.map(startEmpty))
  return { terminal, startEmpty, kill, curl }
}

/** Returns a function that calls an operation, and returns its result or the code of its error. */
const callWith = (curl: Curl) => async (id: number, path: string, input?: unknown) => {
  const body =
    input === undefined ? [] : ['--json', JSON.stringify(input), '-H', `idempotency-key: ${Math.random()}`]
  const { result, error } = JSON.parse(await curl(id, path, ...body))
  return error?.code ?? result
}

async function exerciseLocks(curl: Curl, loseFirstNode?: () => Promise<void>): Promise<void> {
  const call = callWith(curl)
  const name = 'backup'
  const acquire = (id: number, owner: string, ttlMs = 3_600_000) =>
    call(id, '/commands/acquire', { name, owner, ttlMs })

  const { token } = await acquire(1, 'ann')
  await loseFirstNode?.()
  await acquire(3, 'cyd', 2_000)
  const bob = await acquire(2, 'bob')
  is(bob.status, 'waiting')
  is(await call(3, '/commands/renew', { name, token, ttlMs: 60_000 }), 'held')

  // The lock passes to Cyd, who never renews it, and then to Bob.
  await call(3, '/commands/release', { name, token })
  await waitUntil(
    async () => (await call(2, '/commands/renew', { name, token: bob.token, ttlMs: 60_000 })) === 'held',
  )
  for (const verb of ['renew', 'release']) {
    is(await call(3, `/commands/${verb}`, { name, token, ttlMs: 60_000 }), 'lost')
  }
}

test('lock-service: an expired lock passes to a waiting caller, and the CLI calls and watches', async () => {
  await using nodes = await startInMemory('lock-service')
  await exerciseLocks(nodes.curl)
  const url = await nodes.url(1)
  const cli = (...args: string[]) =>
    follow(spawn(process.execPath, [...exampleArgs('lock-service'), ...args, '--url', url]))
  const acquire = (name: string) =>
    cli('call', 'acquire', JSON.stringify({ name, owner: 'ann', ttlMs: 600_000 }))

  await using watch = cli('watch', 'locks')
  await watch.expect(/backup/)
  equal(await acquire('a').exit, [0, null])
  const token = Number(await watch.expect(/"key":"a",.*?"owner":"ann","token":(\d+)/))

  await using status = cli('watch', 'status', JSON.stringify({ name: 'a', token }))
  await status.expect(/held/)

  equal(await cli('config', 'set', 'waitersMax', '0').exit, [0, null])
  const second = acquire('a')

  // Exit code 3 means that the service rejected the command.
  equal(await second.exit, [3, null])
  ok(second.output.startsWith('queue-full: '))

  // As with `| head -1`, the watch stops when it finds that nobody reads its next line.
  watch.child.stdout?.destroy()
  await acquire('b').exit
  equal(await watch.exit, [141, null]) // 128 + SIGPIPE
})

onDaemons('lock-service: a lock survives the node that granted it', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const { curl, kill } = await startOnDaemons(cluster, 'lock-service', '--insecure')
  await exerciseLocks(curl, () => kill(1))
})

/** Expects that node 3 has fetched the greeting, and that all nodes have the lower limit. */
async function exerciseStore(curl: Curl): Promise<void> {
  is(JSON.parse(await curl(3, '/greeting')).value, 'hello')

  const long = 'x'.repeat(16)
  is(await curl(3, '/a', '-XPUT', '-d', `${long}x`), 'The limit is 16 bytes')

  const revision = Number(await curl(2, '/a', '-XPUT', '-d', long))
  is(await curl(3, '/a?ifRevision=0', '-XPUT', '-d', 'x'), "'/a' has changed")
  equal(JSON.parse(await curl(1, '/a')), { value: long, revision })

  await curl(3, `/a?ifRevision=${revision}`, '-XDELETE')
  is(await curl(1, '/a'), '')
}

test('config-store: the demo shows a state transfer and a CMAP change, and a watch follows a key', async () => {
  await using nodes = await startInMemory('config-store')
  await nodes.terminal.expect(/Node 3 has fetched \d+ bytes.*Node 1 accepts values of up to 16/s)
  await using watch = follow(spawn('curl', ['-sN', `${await nodes.url(2)}/a?watch`]))

  await watch.expect(/^null\n/)
  await exerciseStore(nodes.curl)
  await watch.expect(/^null\n{"value":"x+","revision":\d+}\nnull\n/)
})

onDaemons('config-store: an empty node fetches the state, and corosync-cmapctl changes a limit', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const { curl, kill, startEmpty, terminal } = await startOnDaemons(cluster, 'config-store')

  await curl(3, '/greeting', '-XPUT', '-d', 'hello')
  for (const id of ids) is(JSON.parse(await curl(id, '/greeting')).value, 'hello')

  await kill(3)
  await startEmpty(3)
  await terminal(3).expect(/has fetched \d+ bytes of state from node [12]/)

  await cluster.node(1).exec('corosync-cmapctl', ['-s', 'quorate.config-store.valueBytesMax', 'u32', '16'])
  await terminal(1).expect(/up to 16 bytes/)
  await exerciseStore(curl)

  terminal(1).child.kill()
  equal(await terminal(1).exit, [0, null])
})

/** Returns Node.js arguments for a webhook that prints its requests. `firstHandler` handles the first. */
const webhookArgs = (firstHandler: string) => [
  '--eval',
  `let count = 0
  const server = http.createServer(({ headers }, response) => {
    console.log('run', headers['idempotency-key'], headers['fencing-token'])
    if (count++ > 0) response.end(); else { ${firstHandler} }
  }).listen(0, process.argv[1], () => console.log('at http://' + process.argv[1] + ':' + server.address().port))`,
]

/** @param disturb runs during the first attempt, and returns a node that still works */
async function exerciseScheduler(
  curl: Curl,
  child: ChildProcess,
  disturb: () => Promise<number>,
): Promise<void> {
  await using hook = follow(child)
  const call = callWith(curl)

  await call(1, '/commands/add', { name: 'ping', cron: '* * * * * *', url: await hook.expect(/at (\S+)\n/) })
  const [dueAt, token] = (await hook.expect(/run ping-(\d+ \d+)\n/)).split(' ').map(Number)
  const id = await disturb()

  // The retry has the same idempotency key and a higher fencing token, and another run follows it.
  ok(Number(await hook.expect(new RegExp(`run .*\nrun ping-${dueAt} (\\d+)\nrun`))) > Number(token))

  const [first] = await call(id, '/queries/history')
  equal([first.dueAt, first.outcome.status], [dueAt, 'done'])

  await call(id, '/commands/remove', 'ping')
  is(await call(id, '/commands/remove', 'ping'), 'not-found')
}

test('job-scheduler: a failed run is retried', async () => {
  await using nodes = await startInMemory('job-scheduler')
  const hook = spawn(process.execPath, [...webhookArgs('response.writeHead(500).end()'), '127.0.0.1'])
  await exerciseScheduler(nodes.curl, hook, async () => 2)
})

onDaemons('job-scheduler: another node retries a run whose node was killed', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const { curl, kill, terminal } = await startOnDaemons(cluster, 'job-scheduler', '--insecure')

  // This webhook never responds to its first request, so the run is still open when its node is killed.
  const hook = cluster.node(1).spawn(process.execPath, [...webhookArgs(''), cluster.node(1).address])

  await exerciseScheduler(curl, hook, async () => {
    const findBusy = () => ids.find((id) => terminal(id).output.includes('Running')) ?? 0
    await waitUntil(() => findBusy() > 0)
    const busy = findBusy()
    await kill(busy)
    return (busy % 3) + 1
  })
})

test('the index lists all examples, and the three machines are short and import only core and zod', () => {
  const read = (path: string) => readFileSync(`examples/${path}`, 'utf8')

  const listed = read('README.md').match(/(?<=^\| \[)[\w-]+/gm) ?? []
  equal(
    listed.toSorted(),
    readdirSync('examples').filter((name) => !name.includes('.')),
  )

  for (const name of listed.slice(0, 3)) {
    const code = read(`${name}/machine.ts`)
    ok(code.split('\n').length < 100, name)
    equal(code.match(/(?<= from ')[^']+/g), ['@quorate/core', 'zod'])
  }
})

test.run()
onDaemons.run()
