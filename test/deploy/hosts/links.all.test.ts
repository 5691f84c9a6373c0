// Broken Corosync links: `status` names them, its advice helps, and root's commands use the remaining links.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Status } from '@quorate/client'
import { within } from '@quorate/corosync-ffi'
import { equal, is, match, ok } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import {
  addSecondAddress,
  attachCommand,
  bootFresh,
  cluster,
  host,
  hostSuite,
  hosts,
  installCluster,
  installPcs,
  untilReady,
} from './set-up.ts'

const test = hostSuite('links')

/** The time that an operator needs to read the advice. */
const reactionMs = 30_000

/**
 * For this time after a link has come up, knet multiplies its timeout (`KNET_LINK_PONG_TIMEOUT_BACKOFF`). If
 * it breaks earlier, `status` may be unable to name it, as docs/operate/incidents.md explains.
 */
const knetBackoffMs = 10_000

const readStatus = async (id: number): Promise<Status> =>
  JSON.parse((await host(id).exec('quorate status --json')).stdout)

/** Waits until the first line of `status` has this code, and returns the line. */
async function waitForStanding(id: number, code: string): Promise<string> {
  let line = ''
  await waitUntil(async () => {
    const { standing } = await readStatus(id)
    line = standing.message
    return standing.code === code
  }, `${code} on host ${id}`).catch((error: Error) => {
    throw new Error(`${error.message}. It says: ${line}`)
  })

  return line
}

/** Breaks the network between hosts 1 and 3, and follows the advice. `tool` starts Corosync again. */
async function followAdvice(tool: string): Promise<void> {
  await sleep(knetBackoffMs)
  await cluster.partition([[1, 2, 3]], [[1, 3]])
  const [first = '', second = '', third = ''] = await Promise.all(
    [1, 2, 3].map((id) => waitForStanding(id, 'ring-unstable')),
  )
  match(first, /no link to node 3\b/, first)
  match(third, /no link to node 1\b/, third)
  match(second, /keeps forming new rings.*"quorate status" on nodes 1, 3/, second)

  // If each side advised stopping itself, two operators would stop both.
  for (const line of [first, third]) match(line, /stop Corosync on node 3\b/)
  const commands = [...third.matchAll(/"(.*?)"/g)].map(([, command = '']) => command)
  match(third, /more than a minute.*disconnect that host/)

  await sleep(reactionMs)
  // Pacemaker's stop hangs only in some runs.
  const stopped = host(3).run(commands.find((command) => command.includes(' stop ')) ?? 'false')
  await within(60_000, stopped, () => cluster.partition([[1, 2], [3]]).then(() => stopped))

  for (const id of [1, 2]) match(await waitForStanding(id, 'silent'), /^Node 3 /)
  // Both remaining hosts must be able to write for a whole lease, without another ring change.
  const { ring, leaseMs } = await readStatus(2)
  for (const endMs = performance.now() + leaseMs; performance.now() < endMs;) {
    for (const id of [1, 2]) await host(id).run(`quorate kv put app/writer ${id}`)
  }
  equal((await readStatus(2)).ring, ring)

  await cluster.heal()
  await host(3).run(
    commands.find((command) => command.startsWith(tool) && command.includes(' start')) ?? 'false',
  )
  await untilReady()
  is(await host(3).run('quorate kv get app/writer'), '2')
}

test('three hosts form a cluster', async () => {
  await installCluster()
  await untilReady()
})

test('`status` names two hosts that cannot reach each other, and its advice resolves the stall', () =>
  followAdvice('systemctl'))

test('`lock run` keeps its lock through a second link, if the first is dead and the local service stops', async () => {
  for (const id of [1, 2, 3]) {
    await addSecondAddress(id)
    await host(id).run(
      `sed -i 's/ring0_addr: 10.0.0.\\(.*\\)/&\\n ring1_addr: 10.0.1.\\1/' /etc/corosync/corosync.conf`,
    )
  }

  await host(1).run('corosync-cfgtool -R')
  // Two links to each of the two peers make four.
  await waitUntil(
    async () => /^ok +links .*\(4\)/m.test((await host(1).exec('quorate doctor')).stdout),
    'the second link',
  )

  const locked = host(1).exec(
    "quorate lock run db -- sh -c 'touch started; until [ -e done ]; do sleep 0.2; done'",
  )
  await waitUntil(async () => (await host(1).exec('test -e started')).code === 0, 'the command')

  // Only the addresses of link 0 are blocked.
  await cluster.partition([])
  await host(1).run('systemctl stop quorate')
  await sleep((await readStatus(2)).leaseMs + 2_000)
  const held = await host(2).run('quorate lock ls')
  await host(1).run('touch done; systemctl start quorate')

  is((await locked).code, 0, (await locked).stderr)
  match(held, /db: held/)
})

test('`status`, the metrics and `doctor` report a dead link until it works again', async () => {
  const listDown = async (): Promise<string[]> =>
    (await readStatus(1)).problems.filter(({ code }) => code === 'link-down').map(({ message }) => message)

  await waitUntil(async () => (await listDown()).length === 3, 'a problem of each node')
  match(`${await listDown()}`, /^Node 1: .*link 0 to node 2, link 0 to node 3,Node 2: /)

  const metrics = await host(1).run('curl -s http://127.0.0.1:8090/metrics')
  match(metrics, 'quorate_link_up{peer="2",link="0"} 0\n')
  match(metrics, 'quorate_link_up{peer="2",link="1"} 1\n')

  const { stdout } = await host(1).exec('quorate doctor')
  match(stdout, /^FAILED +links .*link 0 to node 2, link 0 to node 3$/m)

  await cluster.heal()
  await untilReady()
  ok(/^ok +peers /m.test(await host(1).run('quorate doctor')))
})

test('pcs sets up a three-host cluster', async () => {
  await bootFresh([1, 2, 3])
  await installPcs([1, 2, 3])
  await host(1).run('pcs cluster setup demo a addr=10.0.0.1 b addr=10.0.0.2 c addr=10.0.0.3')
  await Promise.all(
    hosts.map((target) => target.run(`apt install ./quorate_0.3.0_amd64.deb; ${attachCommand}`)),
  )

  await host(1).run('pcs cluster start --all --wait; pcs property set stonith-enabled=false')
  await untilReady()
})

test('the advice for a broken pair also works under pcs', () => followAdvice('pcs'))

test('`status` and `doctor` give the same advice for a hung Corosync, and it works under Pacemaker', async () => {
  await host(3).run('systemctl kill --signal=STOP corosync')
  const line = await waitForStanding(3, 'ring-unstable')
  const [, command = 'false'] = /"(systemctl .*?)"/.exec((await host(3).exec('quorate doctor')).stdout) ?? []

  match(line, `"${command}"`)

  await host(3).run(command)
  await untilReady()
  await waitUntil(
    async () => (await host(3).exec('crm_mon -1')).stdout.includes('Online: [ a b c ]'),
    'Pacemaker',
  )
})

test.run()
