// Corosync reconfiguration, and hosts that hang or die. Continues with the hosts of backups.ts.

import { is } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import {
  addSecondAddress,
  cluster,
  clusterPage,
  greeting,
  healthOf,
  host,
  hostSuite,
  incidentsPage,
  pidOf,
  replace,
  runCase,
  runPage,
  untilSecure,
} from './set-up.ts'

const test = hostSuite('failures')

test('cluster.md changes keys, ciphers and links of the running cluster', async () => {
  for (const node of cluster.nodes) await addSecondAddress(node.id)
  await runPage(clusterPage)

  is(await greeting(3), 'hello')
})

test('the diagnostic commands of incidents.md work', () => runPage(incidentsPage))

test('systemd restarts a service that hangs, which then catches up', async () => {
  const before = await pidOf(2)

  await host(2).run('systemctl kill --kill-whom=main --signal=STOP quorate')
  // systemd reports pid 0 while the service is not running.
  await waitUntil(async () => !['0', before].includes(await pidOf(2)), 'another process')
  await host(2).run('systemctl start quorate')

  is(await greeting(2), 'hello')
})

test('a service whose corosync is down keeps trying, and joins when corosync is back', async () => {
  await host(2).run('systemctl stop quorate corosync; systemctl mask --runtime corosync')
  is((await host(2).exec('systemctl start quorate')).code, 1)

  // systemd gives up after 5 starts by default.
  await waitUntil(
    async () => /NRestarts=([6-9]|..)/.test(await host(2).run('systemctl show --property=NRestarts quorate')),
    'more starts',
  )

  await host(2).run('systemctl unmask --runtime corosync; systemctl start corosync')
  await waitUntil(
    async () => (await host(2).exec('systemctl is-active quorate')).code === 0,
    'a running service',
  )
  is(await greeting(2), 'hello')
})

test('/healthz fails with `no-response` until corosync has excluded a dead host, and commands wait', async () => {
  await host(3).powerOff()
  const put = host(2).exec('quorate kv put app/meanwhile 1')

  const healthCodes: string[] = []
  await waitUntil(async () => {
    healthCodes.push(await healthOf(1))
    return healthCodes.length > 1 && healthCodes.at(-1) === 'ok'
  }, 'host 1 is healthy without host 3')

  // On a busy host, corosync may have excluded host 3 before the first check, which may then coincide with
  // the handshake.
  if (healthCodes[0] !== 'ok' && healthCodes[0] !== 'no-quorum') is(healthCodes[0], 'no-response')
  is((await put).code, 0, (await put).stderr)
})

test('a host that replaces the dead one receives the data, and responds to other hosts', async () => {
  await replace(3)
  is(await greeting(3), 'hello')
  await untilSecure(3)
})

test('a node that restarts without a majority offers TLS again', async () => {
  await Promise.all([host(2).powerOff(), host(3).powerOff()])
  const before = await pidOf(1)

  await host(1).run('systemctl kill --kill-whom=main --signal=KILL quorate')
  await waitUntil(async () => !['0', before].includes(await pidOf(1)), 'another process')
  await untilSecure(1)
})

test('after two hosts are lost for good, the operator recovers the group on the third', async () => {
  await waitUntil(async () => (await healthOf(1)) === 'no-quorum', 'host 1 reports that it has no quorum')
  await runCase('recover')
  await waitUntil(async () => (await healthOf(1)) === 'ok', 'healthy')

  is(await greeting(1), 'hello')
})

test("only the service's user and root can use the operator's socket", async () => {
  const { code } = await host(1).exec(
    'setpriv --reuid=daemon --clear-groups curl -s --unix-socket /run/quorate/operator http://o/healthz',
  )
  // curl exits with 7 if it cannot connect.
  is(code, 7)
})

test('hosts that replace the lost ones become voters', async () => {
  await Promise.all([2, 3].map(replace))
  await waitUntil(async () => (await readRoles()) === 'voter voter voter', 'three voters')
  await waitUntil(
    async () => (await host(3).exec('quorate kv get app/greeting')).stdout === 'hello',
    'the data',
  )
})

/** Returns the roles of all nodes, in order. */
async function readRoles(): Promise<string> {
  const { stdout } = await host(1).exec('quorate members --json')
  return JSON.parse(stdout || '{"nodes":[]}')
    .nodes.map(({ role }: { role: string }) => role)
    .join(' ')
}

test.run()
