// Maintenance of two hosts with pcs and the `votequorum` policy (docs/operate/two-hosts.md). It needs no
// operator, and interrupts nothing on the other host.

import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, match, not, ok } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import {
  cluster,
  healthOf,
  host,
  hostSuite,
  listRuns,
  pidOf,
  startJob,
  startPcsPair,
  untilReady,
} from './set-up.ts'

const test = hostSuite('two hosts')

/** Writes without a retry, so that the command fails if the node rejects the write. */
const putCommand = (key: string, value: string): string =>
  `curl -sS --fail-with-body --unix-socket /run/quorate/operator -X PUT --data ${value} http://localhost/keys/${key}`

const canWrite = async (id: number): Promise<boolean> =>
  (await host(id).exec(putCommand('probe', 'x'))).code === 0

/**
 * Runs `work` while this host holds a lock and writes. Checks that no write fails, and that the other host
 * gets them.
 */
async function whileWriting(id: number, work: () => Promise<unknown>): Promise<void> {
  await host(id).run('rm -f done count')
  const loop = `until [ -e done ]; do n=$((n+1)); ${putCommand('count', '$n')} >&2; echo $n >count; sleep 0.1; done`
  const writer = host(id).exec(`quorate lock run db -- sh -ec '${loop}'`)

  try {
    await waitUntil(async () => (await host(id).exec('test -e count')).code === 0, 'a write')
    await work()
    await untilReady()
  } finally {
    await host(id).run('touch done')
  }

  const { code, stderr } = await writer

  is(code, 0, stderr.slice(-1000))
  // `3 - id` is the other host.
  is(await host(3 - id).run('quorate kv get count; echo'), await host(id).run('cat count'))
}

test('two hosts start a group with the votequorum policy', startPcsPair)

test('`pcs cluster stop` lets a running job finish, and hands over', () =>
  whileWriting(1, async () => {
    await startJob('long', 'b', 'until [ -e /run/stopping ]; do sleep 0.5; done; sleep 5')
    await Promise.all([
      host(1).run('pcs cluster stop b'),
      host(2).run('while pidof pacemakerd; do sleep 0.5; done; touch /run/stopping'),
    ])

    try {
      ok(await canWrite(1))
      equal(await listRuns('long'), ['succeeded', 'succeeded'])
    } finally {
      await host(1).run('pcs cluster start b --wait=300')
    }
  }))

test('`systemctl stop quorate` hands over, although Corosync still runs', () =>
  whileWriting(2, async () => {
    await host(1).run('systemctl stop quorate')
    ok(await canWrite(2))
    await host(1).run('systemctl start quorate')
  }))

test('both hosts are rebooted in turn', async () => {
  for (const id of [2, 1]) await whileWriting(3 - id, () => host(id).reboot())
})

test('a restart of Corosync leaves the service running', async () => {
  const before = await pidOf(2)

  await host(2).run('systemctl restart corosync')
  await untilReady()

  is(await pidOf(2), before)
})

test('a host that handed over cannot continue alone, but the host that stopped last can', async () => {
  for (const id of [2, 1]) await host(id).run('systemctl stop quorate')
  await host(2).run('systemctl start --no-block quorate')
  await waitUntil(
    async () => /node 1 is missing/.test((await host(2).exec('quorate status')).stdout),
    'the obstacle',
  )

  const { code, stderr } = await host(2).exec('quorate fenced 1')
  is(code, 1)
  match(stderr, /newer data there.*start it/)
  not.ok(await canWrite(2))

  await host(2).run('systemctl stop quorate')
  await host(1).run('systemctl start quorate')
  ok(await canWrite(1))

  await host(2).run('systemctl start quorate')
  await untilReady()
})

test('after Corosync crashes, the service logs that it cannot hand over, and `quorate fenced` unblocks its peer', async () => {
  await host(2).run('systemctl stop pacemaker; systemctl kill --signal=KILL corosync')
  await waitUntil(async () => (await healthOf(2)) === 'corosync-down', 'the crash')

  match(
    await host(2).run('systemctl stop quorate; journalctl --sync; journalctl -n 20 -u quorate'),
    /without a hand-over/,
  )

  await host(1).run('quorate fenced b')
  await waitUntil(() => canWrite(1), 'a write')

  await host(2).run('pcs cluster start')
  await untilReady()
})

test('in a later partition, neither host can write until one is fenced', async () => {
  await cluster.partition([[1], [2]])
  await waitUntil(
    async () => `${await healthOf(1)} ${await healthOf(2)}` === 'no-quorum no-quorum',
    'a partition',
  )

  // Corosync considers both sides quorate, and both would have had time to continue.
  await sleep(3000)

  equal(await Promise.all([1, 2].map(canWrite)), [false, false])

  await host(1).powerOff()
  await host(2).run('quorate fenced a')
  await waitUntil(() => canWrite(2), 'a write')
})

test.run()
