// Two hosts run under pcs with the `votequorum` policy, and one is left alone. Each test follows the advice
// from Quorate or from docs/operate/incidents.md until both hosts vote again.

import { is, match, not, ok } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import { checkFails, untilOutput } from './notes.ts'
import { host, hostSuite, hosts, runCase, runJob, startPcsPair, untilReady } from './set-up.ts'

const test = hostSuite('one of two hosts')

const write = (id: number, value: string): Promise<void> =>
  waitUntil(async () => (await host(id).exec(`quorate kv put last ${value}`)).code === 0, 'a write')

const takeToken = async (id: number): Promise<bigint> =>
  BigInt(await host(id).run('quorate lock run db -- printenv QUORATE_LOCK_TOKEN'))

const journal = (id: number): Promise<string> => host(id).run('journalctl --sync; journalctl -u quorate')

/** Checks that both hosts vote, and have this value: each must be able to continue without the other. */
async function expectHealth(value: string): Promise<void> {
  for (const id of [1, 2]) {
    await untilReady()
    await host(id).run('systemctl stop quorate')
    // `3 - id` is the other host.
    is(await host(3 - id).run('quorate kv get last'), value)
    await host(id).run('systemctl start quorate')
  }

  await untilReady()
}

const moveDataAway = 'mv /var/lib/quorate/storage "$(mktemp -d /var/lib/quorate.old-XXXX)"'

/** Host b stops. Host a confirms a value, loses power, and returns alone. Returns its status. */
async function returnAlone(value: string): Promise<string> {
  await host(1).run('pcs cluster stop b')
  await write(1, value)
  await host(1).losePower()
  return untilOutput(1, 'quorate status', /Nothing can be committed here: this node has all data/)
}

async function unblockQuorum(): Promise<void> {
  await waitUntil(
    async () => (await host(1).exec('crmadmin --dc_lookup --timeout 2s')).code === 0,
    'Pacemaker',
  )

  // Without a terminal, pcs cannot ask for its confirmation.
  await host(1).run('pcs quorum unblock --force')
}

test('two hosts start a group with the votequorum policy', startPcsPair)

test('the host with all data returns alone, and advises `pcs quorum unblock`, which helps', async () => {
  const status = await returnAlone('unblocked')

  match(status, '`pcs quorum unblock`')
  not.match(status, 'quorate recover')
  match((await host(1).exec('quorate doctor')).stdout, 'pcs quorum unblock')

  await waitUntil(async () => (await journal(1)).includes('pcs quorum unblock'), 'the advice in the log')

  const { code, stderr } = await host(1).exec('quorate fenced b')
  is(code, 1)
  match(stderr, /does not let the group continue.*pcs quorum unblock/)
  // The same report from an alert succeeds, because it is not an operator error.
  match(await host(1).run('quorate fenced 2 --at $(date +%s) 2>&1'), 'pcs quorum unblock')

  await unblockQuorum()
  await untilOutput(1, 'quorate status', /^1 +ready/m)
  is(await host(1).run('quorate kv get last'), 'unblocked')
  match(await host(1).run('quorate fenced 2'), 'already works without node 2')

  await host(2).run('pcs cluster start')
  await expectHealth('unblocked')
})

test('both hosts log each hand-over', async () => {
  for (const id of [1, 2]) {
    const lines = await journal(id)
    for (const from of [1, 2]) match(lines, `Node ${from} has handed over to node ${3 - from}`)
    match(lines, `Node ${3 - id} has caught up, and votes again`)
  }
})

test('the host that handed over reports that the other one has newer data', async () => {
  await host(2).run('pcs cluster stop')
  await write(1, 'newer')
  await host(1).run('pcs cluster stop --force')

  await host(2).run('pcs cluster start')
  not.match(await untilOutput(2, 'quorate status', /node 1 is missing.*newer data there/), 'unblock')

  await host(1).run('pcs cluster start')
  await expectHealth('newer')
})

test('without pcs, the command in incidents.md cancels the wait', async () => {
  await returnAlone('cancelled')

  await runCase('cancel-wait')
  await untilOutput(1, 'quorate status', /^1 +ready/m)
  await host(2).run('pcs cluster start')

  await expectHealth('cancelled')
})

test('a host that cannot know whether its peer continued says so, and `recover` keeps both voters', async () => {
  const oldToken = await takeToken(1)
  await host(2).run('systemctl stop pacemaker; systemctl kill --signal=KILL corosync; systemctl stop quorate')
  await untilOutput(1, 'quorate status', /This node has all data.*`quorate fenced 2`/)

  await host(1).losePower()
  await untilOutput(1, 'quorate status', /cannot know whether node 2 continued.*quorate recover/)
  await checkFails(1, 'quorate recover --yes', /Corosync has no quorum here/)

  await unblockQuorum()
  await runCase('recover-one-of-two')
  is(await host(1).run('quorate kv get last'), 'cancelled')
  ok((await takeToken(1)) > oldToken)
  is((await runJob('true'))[0], 0)
  await write(1, 'recovered')

  await host(2).run('pcs cluster start')
  await untilOutput(2, 'quorate status', /The group was recovered on another node/)
  await runCase('return')

  await expectHealth('recovered')
  for (const target of hosts) is(await target.run('find /var/lib/quorate ! -user quorate'), '')
})

test('two-hosts.md takes a vote away, and the status says how to give it back', async () => {
  await checkFails(1, 'quorate recover --voters 1 --yes', /First stop the service on node 2/)

  await host(2).run('systemctl stop quorate')
  await runCase('change-voters')
  await host(2).run('quorate reset --yes')

  const status = await untilOutput(1, 'quorate status', /node 2 cannot vote/)
  const [, recover, reset] = /"(quorate recover .*?)".*"(quorate reset .*?)"/.exec(status) ?? []
  await host(2).run('systemctl stop quorate')
  await host(1).run(`${recover} --yes`)
  await host(2).run(`${reset}`)

  await expectHealth('recovered')
})

test('a failed disk is replaced without `recover` while the other host keeps running', async () => {
  await write(1, 'replaced')
  await host(2).run(`systemctl kill --signal=KILL quorate; systemctl stop quorate; ${moveDataAway}`)
  await host(2).run('systemctl start quorate')

  await expectHealth('replaced')
})

test('if the host that stopped last loses its disk, both hosts wait and suggest the command in incidents.md', async () => {
  await host(1).run('systemctl stop quorate')
  await write(2, 'only-on-b')
  await host(2).run(`systemctl stop quorate; ${moveDataAway}`)

  for (const id of [1, 2]) await host(id).run('systemctl start --no-block quorate')
  for (const id of [1, 2]) {
    await untilOutput(id, 'quorate status', /node 2 started without the group's data.*`quorate recover`/)
  }

  await runCase('accept-lost-disk')
  // The value 'only-on-b' was lost with the disk, so the previous test's value is back.
  await expectHealth('replaced')
})

test('without two_node, incidents.md gives one host a quorum, and the status says how to avoid that', async () => {
  const setTwoNode = async (value: number): Promise<void> => {
    for (const target of hosts) {
      await target.run(`sed -i 's/two_node: ./two_node: ${value}/' /etc/corosync/corosync.conf`)
    }
    await host(1).run('corosync-cfgtool -R')
  }

  await setTwoNode(0)
  await untilOutput(1, 'quorate status', /Set "two_node: 1".*corosync-cfgtool -R/)

  await host(2).run('pcs cluster stop --force')
  await untilOutput(1, 'quorate status', /has all data, but Corosync has no quorum/)

  await runCase('expected-votes')
  await write(1, 'expected')

  await host(2).run('pcs cluster start')
  await untilOutput(1, 'quorate status', /^2 +ready/m)
  await setTwoNode(1)

  await expectHealth('expected')
})

test.run()
