// Bursts of valid requests restart no node, although all nodes work on them for longer than `WatchdogSec=`.

import { join } from 'node:path'
import { equal, is, match } from 'uvu/assert'
import { buildFromSources } from '../../support/deploy/build.ts'
import { home } from '../../support/deploy/host.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { root } from '../../support/workspace.ts'
import { host, hostSuite, installCluster, untilReady } from './set-up.ts'

const test = hostSuite('bursts')
const ids = [1, 2, 3]
const nodeBinary = '/usr/lib/quorate/node/bin/node'

const onAll = (commands: string): Promise<string[]> => Promise.all(ids.map((id) => host(id).run(commands)))
const listStarts = (unit: string): Promise<string[]> =>
  onAll(`systemctl show -p MainPID -p NRestarts ${unit}`)

/** Retries after a 503 that says that the request waited too long and was not applied. */
const clientScript = `
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'

const [unit, path, count] = process.argv.slice(2)
const body = readFileSync('${home}/body')
const options = { socketPath: '/run/' + unit + '/operator', path, method: 'POST', agent: false }
async function send() {
  const sent = request({ ...options, headers: { 'content-type': 'application/json' } }).end(body)
  const [response] = await once(sent, 'response')
  const result = await text(response)
  return response.statusCode === 503 && result.includes('unapplied') ? send() : result
}
const responses = Array.from({ length: count }, send)
console.log([...new Set(await Promise.all(responses))].join(''))`

/** Sends concurrent requests to a service on one host. Returns the distinct responses. */
function post(unit: string, path: string, body: unknown, count = 1, id = 1): Promise<string> {
  host(id).write(`${home}/client.mjs`, clientScript)
  host(id).write(`${home}/body`, JSON.stringify(body))
  return host(id).run(`${nodeBinary} ${home}/client.mjs ${unit} ${path} ${count}`)
}

test.before(installCluster)

test('transactions that copy large values restart no node', async () => {
  await untilReady()
  const before = await listStarts('quorate')

  const keys = Array.from({ length: 100 }, (_, index) => btoa(`burst/${index}`))
  const value = btoa('x'.repeat(1_500_000))
  for (const key of keys) {
    host(1).write(`${home}/body`, JSON.stringify({ key, value }))
    await host(1).run('curl -sf --unix-socket /run/quorate/operator --json @body http://localhost/v3/kv/put')
  }

  const copy = (keysToCopy: readonly string[], count: number): Promise<string> => {
    const success = keysToCopy.map((key) => ({ request_put: { key, ignore_value: true } }))
    return post('quorate', '/v3/kv/txn', { success }, count)
  }
  match(await copy([...keys, btoa('missing')], 500), 'key not found')
  match(await copy(keys, 500), 'Use fewer keys')
  // Five values are the most that the limit admits.
  match(await copy(keys.slice(0, 5), 5), '"revision"')

  for (const id of ids) {
    await waitUntil(async () => (await host(id).exec('quorate kv put burst/end 1')).code === 0, 'a write')
  }

  equal(await listStarts('quorate'), before)
})

/** Runs costly-service.ts with a copy of the package's unit, and with its Node.js. */
async function startCostly(): Promise<void> {
  const build = await buildFromSources(join(root, 'test/deploy/hosts/costly-service.ts'), 'costly')
  for (const id of ids) host(id).write('/opt/costly.mjs', build)
  await onAll(`sed -E -e '/^(Wants|EnvironmentFile)=/d' -e 's,(Directory=|/var/lib/|/run/)quorate,\\1costly,g' \\
      -e 's,^ExecStart=.*,ExecStart=${nodeBinary} /opt/costly.mjs,' /lib/systemd/system/quorate.service >/etc/systemd/system/costly.service
    systemctl daemon-reload; systemctl start costly`)
}

async function waitForCommands(count: number): Promise<void> {
  const query = 'curl -s --unix-socket /run/costly/operator -X POST http://localhost/queries/done'
  for (const id of ids) {
    await waitUntil(
      async () => (await host(id).exec(query)).stdout.includes(`"result":${count}}`),
      `${count} commands`,
    )
  }
}

const probe = async (id: number): Promise<string> =>
  (await host(id).exec('curl -s --max-time 9 http://127.0.0.1:8080/readyz')).stdout

test("1,000 commands of 25 ms restart no node of a user's service, which responds to probes meanwhile", async () => {
  await startCostly()
  const before = await listStarts('costly')

  let isDone = false
  // Hosts 1 and 2 each send 500 commands. The body is a command's duration in milliseconds.
  const burst = Promise.all([1, 2].map((id) => post('costly', '/commands/work', 25, 500, id)))
    .then(() => waitForCommands(1000))
    .finally(() => {
      isDone = true
    })

  const probing = waitUntil(async () => {
    for (const id of ids) match(await probe(id), 'ready')
    return isDone
  }, 'the end of the burst')
  await Promise.all([burst, probing])

  equal(await listStarts('costly'), before)
})

test('a replay may exceed the start timeout, and probes report the progress', async () => {
  // Snapshots have replaced the slow commands, so the log needs commands that become slow only later.
  await post('costly', '/commands/work', 0, 500)
  await waitForCommands(1500)
  await onAll(`systemctl stop costly
    sed -i '/^WatchdogSec=/a TimeoutStartSec=20s\\nEnvironment=EXTRA_COST_MS=50' /etc/systemd/system/costly.service
    systemctl daemon-reload`)

  await onAll('systemctl start --no-block costly')
  await waitUntil(async () => /replaying its log/.test(await probe(1)), 'the progress')
  await waitForCommands(1500)

  for (const starts of await listStarts('costly')) match(starts, 'NRestarts=0')
})

test('the journal names a slow reducer, and one that hangs still trips the watchdog', async () => {
  const isLogged = (text: string) => async (): Promise<boolean> =>
    (await onAll('journalctl -u costly')).every((journal) => journal.includes(text))

  await post('costly', '/commands/work', 1500)
  await waitUntil(isLogged("The reducer 'work' has blocked"), 'the warning')

  is(await isLogged('Watchdog timeout')(), false)

  await host(1).exec('curl -m 5 --unix-socket /run/costly/operator --json 1e9 http://localhost/commands/work')
  await waitUntil(isLogged('Watchdog timeout'), 'the watchdog')
})

test.run()
