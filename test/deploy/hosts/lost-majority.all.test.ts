// Follows the procedures for `recover` and `reset` in docs/operate/incidents.md. Three hosts run Quorate
// and a user's service, with Corosync's default timeouts.

import type { Status } from '@quorate/client'
import { is, match, not, ok } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import { checkFails, copyNotes, notesSettings, untilNotesReady, untilOutput } from './notes.ts'
import {
  bootFresh,
  cluster,
  healthOf,
  host,
  hostSuite,
  hosts,
  invite,
  pidOf,
  replace,
  runCase,
} from './set-up.ts'

const test = hostSuite('lost majority')

const services = ['quorate', 'notes']

/** The highest fencing token that any side of the group has granted. */
let highestToken = 0n

/** Writes a value, and checks that a lock gets a higher fencing token than ever before. */
async function write(id: number, value: string): Promise<void> {
  await host(id).run(`quorate kv put last ${value}`)

  const token = BigInt(await host(id).run('quorate lock run db -- printenv QUORATE_LOCK_TOKEN'))
  ok(token > highestToken, `The token ${token} follows ${highestToken}`)
  highestToken = token
}

async function untilJobRuns(id: number): Promise<void> {
  const readLastSuccess = async (): Promise<number> =>
    JSON.parse(await host(id).run('quorate job show tick --json')).lastSuccessMs

  const before = await readLastSuccess()
  await waitUntil(async () => (await readLastSuccess()) > before, 'a run')
}

async function untilAllVote(service: string): Promise<void> {
  const readStatus = async (): Promise<string> => (await host(1).exec(`${service} status --json`)).stdout

  await waitUntil(async () => {
    const { voters, nodes }: Partial<Status> = JSON.parse((await readStatus()) || '{}')
    return voters?.nodeids.length === 3 && nodes?.every(({ state }) => state === 'ready') === true
  }, readStatus)
}

/** Checks that all hosts vote and have this value, and that jobs and locks work without further commands. */
async function expectHealth(value: string): Promise<void> {
  for (const service of services) await untilAllVote(service)

  for (const target of hosts) {
    is(await target.run('quorate kv get last'), value)
    for (const name of services) is(await target.run(`find /var/lib/${name} ! -user ${name}`), '')
  }

  await untilJobRuns(1)
  await write(1, value)
}

const untilStatus = (id: number, expected: RegExp, service = 'quorate'): Promise<string> =>
  untilOutput(id, `${service} status`, expected)

const lostForGood = /Only if they are lost for good, run `\w+ recover`/
const replaced = /The group was recovered on another node/

async function installNotes(ids: readonly number[]): Promise<void> {
  await copyNotes('notes.mjs', 1)

  for (const id of ids) {
    host(id).write('/etc/default/notes', notesSettings)
    await host(id).run('./notes.mjs install')
  }
}

/** Hosts 2 and 3 lose power, and host 1 recovers Quorate's group. */
async function recoverFirst(): Promise<void> {
  for (const id of [2, 3]) await host(id).cutPower()
  await untilStatus(1, lostForGood)
  await host(1).run('quorate recover --yes')
}

/** Host 1 is recovered and then loses power. Hosts 2 and 3 return, and continue the old group. */
async function abandonFirst(): Promise<void> {
  await recoverFirst()
  await host(1).run('quorate kv put last abandoned')
  await host(1).cutPower()

  for (const id of [2, 3]) await host(id).restorePower()
  await waitUntil(async () => (await healthOf(2)) === 'ok', 'the old group')
}

test("three hosts with Corosync's default timeouts run two services and a job", async () => {
  await bootFresh([1, 2, 3])
  await Promise.all(hosts.map((target) => target.run('apt install ./quorate_0.3.0_amd64.deb')))

  // The other hosts inherit this configuration.
  await host(1).run(`quorate cluster init
    sed -i -E '/^\\s*(token|knet_p)\\w*:/d' /etc/corosync/corosync.conf; systemctl restart corosync quorate`)
  for (const id of [2, 3]) await host(id).run(await invite(1))
  match(await host(3).run('corosync-cmapctl -g runtime.config.totem.token'), '= 3650\n')

  await installNotes([1, 2, 3])
  await untilNotesReady(1)
  await host(1).run('quorate job add tick --every 5s -- true; quorate kv put last first; notes call add')

  await expectHealth('first')
})

test('`recover` is rejected beside a healthy majority, even on a host that Corosync has lost', async () => {
  const before = await pidOf(1)
  await checkFails(1, 'quorate recover --yes', /The group works on this node/)

  const blackholeRule = (verb: string) =>
    cluster.node(1).exec('ip', ['rule', verb, 'ipproto', 'udp', 'blackhole'], { cwd: '/' })
  await blackholeRule('add')
  await untilStatus(1, lostForGood)
  await waitUntil(async () => (await healthOf(2)) === 'ok', 'a majority')
  await checkFails(1, 'quorate recover --yes', /is part of a majority/)
  await blackholeRule('del')

  is(await pidOf(1), before)
  await expectHealth('first')
})

test('`reset` repairs a node whose damaged directory keeps it from starting', async () => {
  await host(3).run(`systemctl stop quorate
    find /var/lib/quorate/storage -type f -exec shred --iterations=1 --exact {} +
    systemctl start --no-block quorate`)
  await untilStatus(3, /keeps failing/)

  await checkFails(3, 'quorate reset', /add --yes/)
  match(await host(3).run('quorate reset --yes'), 'The old data is in /var/lib/quorate/old-')

  await expectHealth('first')
})

test('after two disks are emptied, one `recover` brings all three hosts back', async () => {
  await write(1, 'disks')
  for (const id of [2, 3]) await host(id).run('systemctl stop quorate; rm -r /var/lib/quorate/*')
  for (const id of [2, 3]) await host(id).run('systemctl start --no-block quorate')
  for (const id of [1, 2]) await untilStatus(id, /nodes 2, 3 started without the group's data/)

  await checkFails(2, 'quorate recover --yes', /does not have the group's data/)
  await runCase('recover')

  await expectHealth('disks')
})

test('old hosts that return keep their data, and vote again after `reset`', async () => {
  await recoverFirst()
  await write(1, 'recovered')

  for (const id of [2, 3]) await host(id).restorePower()
  for (const id of [2, 3]) await untilStatus(id, /To keep the recovered group/)
  await checkFails(2, 'quorate recover --yes', replaced)
  await checkFails(2, 'quorate reset', /Nothing was reset.*The old group has \d+ entries/s)
  await write(1, 'returned')

  await runCase('return')
  const { oldData } = JSON.parse(await host(3).run('quorate reset --yes --json'))
  match(await host(3).run(`quorate inspect ${oldData}`), /^replaced /m)
  await host(3).run(`quorate log ${oldData}; quorate backup old.backup --storage ${oldData}`)

  await expectHealth('returned')
})

test('`reset` succeeds on a disconnected host, which then joins the hosts that continued', async () => {
  await abandonFirst()
  await write(2, 'continued')

  await cluster.partition([[1], [2, 3]])
  await host(1).restorePower()
  await untilOutput(1, 'quorate kv get last', /^abandoned/)
  match(await host(1).run('quorate reset --yes'), 'has not joined its group yet')

  await cluster.heal()
  await expectHealth('continued')
})

test('if the wrong side serves, `recover --unchecked` returns to the data of the other side', async () => {
  await abandonFirst()
  await write(2, 'right')

  await host(1).restorePower()
  for (const id of [2, 3]) await untilStatus(id, replaced)
  await write(1, 'wrong')

  await runCase('switch-sides')
  await untilStatus(1, replaced)
  for (const id of [1, 3]) await host(id).run('quorate reset --yes')

  await expectHealth('right')
})

test('after two hosts are lost for good, each service is recovered, and new hosts become voters', async () => {
  await Promise.all([host(2).powerOff(), host(3).powerOff()])
  for (const service of services) await untilStatus(1, lostForGood, service)

  const before = await pidOf(1)
  await checkFails(1, 'quorate recover', /node 2 could not be asked.*ends at entry \d+.*add --yes/s)
  is(await pidOf(1), before)

  match(await host(1).run('quorate recover --yes 2>&1'), /works again.*See "notes status"/s)
  not.match(await host(1).run('notes recover --yes 2>&1'), 'its own group')
  await untilJobRuns(1)
  await write(1, 'alone')

  for (const id of [2, 3]) await replace(id)
  await installNotes([2, 3])

  await expectHealth('alone')
  is(await host(3).run('notes call add'), '2\n')
})

test.run()
