// Follows docs/operate/two-hosts.md: chooses the policy on two hosts of a running cluster, changes it, and
// adds a third host.

import type { Status } from '@quorate/client'
import { equal, is, match, not } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import {
  attachCommand,
  boot,
  bootPcsCluster,
  caseOf,
  greeting,
  healthOf,
  host,
  hostSuite,
  hosts,
  installPcs,
  runBlocks,
  runCase,
  untilReady,
} from './set-up.ts'

const test = hostSuite('policy')

/** Installs the package, admits its user, and configures it again, which starts the service and waits for it. */
const install = (id: number): Promise<string> =>
  host(id).run(
    `exec 2>&1; apt install ./quorate_0.3.0_amd64.deb; ${attachCommand} --no-start; dpkg-reconfigure quorate`,
  )

const status = async (id: number): Promise<string> => (await host(id).exec('quorate status')).stdout
const doctor = async (id: number): Promise<string> => (await host(id).exec('quorate doctor')).stdout

async function readVoters(): Promise<string> {
  const { voters }: Status = JSON.parse((await host(1).exec('quorate status --json')).stdout)
  return `${voters.nodeids} by ${voters.policy}`
}

test('installing on the first host of a running cluster points out the missing host and the choice of policy', async () => {
  await bootPcsCluster()
  await host(1).run('pcs cluster start --all')
  const printed = await install(1)

  not.match(printed, /timed out|Could not execute/)
  match(printed, /Start node 2/)
  match(printed, /survives no failure.*QUORATE_POLICY=votequorum/s)
})

test('with the default policy, `status` and `doctor` warn that two hosts cannot survive a failure', async () => {
  await install(2)
  await host(1).run('quorate kv put app/greeting hello')
  await waitUntil(async () => /survives no failure.*restore/s.test(await status(1)), 'the problem')

  match(await doctor(1), /^warning +quorum .*survives no failure/m)
})

test('a policy that is set too late stops the service with advice, and a restore changes it', async () => {
  await host(2).exec('echo QUORATE_POLICY=votequorum >>/etc/default/quorate; systemctl restart quorate')
  await waitUntil(async () => /keeps failing.*restore a backup/.test(await doctor(2)), 'the cause')

  await runBlocks(
    caseOf('change-policy').map((block) => ({
      ...block,
      text: block.text.replace('majority', 'votequorum'),
    })),
  )

  await untilReady()

  equal([await readVoters(), await greeting(2)], ['1,2 by votequorum', 'hello'])
})

test('two-hosts.md starts a group with the votequorum policy', async () => {
  await Promise.all(hosts.map((target) => target.run('apt purge quorate; rm -f /var/backups/quorate*')))
  await runCase('policy')
  for (const target of hosts) await target.run(attachCommand)
  await runCase('alert')
  await untilReady()

  is(await readVoters(), '1,2 by votequorum')
})

test('a third host with another policy is told to change its own, and the others keep working', async () => {
  await boot(3)
  await installPcs([3])
  await runCase('third-host')
  await host(3).run(attachCommand)

  for (const id of [1, 3]) {
    await waitUntil(async () => /another policy/.test(await status(id)), 'the obstacle')
    const text = await status(id)

    match(text, /Keep the data of nodes 1, 2/)
    not.match(text, /empty|away/)
  }

  match((await host(3).exec('quorate recover --yes')).stderr, /does not have the group's data/)

  await host(2).run('quorate kv put app/greeting last')
})

test('two-hosts.md leads to three voters, which have all data, and survive the loss of a host', async () => {
  await runCase('change-policy')
  await runCase('no-alert')
  await untilReady()
  is(await readVoters(), '1,2,3 by majority')

  await host(1).powerOff()
  await waitUntil(async () => (await healthOf(3)) === 'ok', 'a majority')
  is(await greeting(3), 'last')

  await host(3).run('quorate kv put app/greeting hello')
})

test.run()
