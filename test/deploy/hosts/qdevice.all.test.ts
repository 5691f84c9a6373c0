// Two hosts without Pacemaker, as in a small Proxmox cluster, and a third with corosync-qnetd. They run
// Quorate and a user's service with the `votequorum` policy. Each test follows Quorate's advice.

import { is, match, not, ok } from 'uvu/assert'
import { checkFails, copyNotes, notesSettings, untilNotesReady, untilOutput } from './notes.ts'
import {
  attachCommand,
  bootFresh,
  caseOf,
  cluster,
  host,
  hostSuite,
  runBlocks,
  runCase,
  untilReady,
} from './set-up.ts'

const test = hostSuite('qdevice')

const services = ['quorate', 'notes']
const confPath = '/etc/corosync/corosync.conf'

const onBoth = (commands: string): Promise<string[]> =>
  Promise.all([1, 2].map((id) => host(id).run(commands)))
const doctor = async (): Promise<string> => (await host(1).exec('quorate doctor')).stdout

/** In the output of corosync-quorumtool, `A,V` means that the qdevice is alive and casts its vote. */
const waitForQdeviceVote = (id: number): Promise<string> =>
  untilOutput(id, 'corosync-quorumtool -s', / A,V,.*local/)

function writeConf(ids: readonly number[], quorum: string): void {
  const totem = 'version: 2\ncluster_name: demo\ntoken: 3000\ncrypto_cipher: aes256\ncrypto_hash: sha256'
  const nodes = ids.map(
    (id) => `node {\nnodeid: ${id}\nname: ${'abc'[id - 1]}\nring0_addr: 10.0.0.${id}\n}\n`,
  )

  for (const id of ids) {
    host(id).write(confPath, `totem {\n${totem}\n}\nnodelist {\n${nodes.join('')}}\n${quorum}`)
  }
}

/** Adds lines to the `quorum` section on both hosts. */
async function addQuorumLines(lines: readonly string[]): Promise<void> {
  for (const line of lines) await onBoth(`sed -i '/provider:/a ${line}' ${confPath}`)
  await host(1).run('corosync-cfgtool -R')
}

/** Returns the first quoted command after these words. */
function readAdvice(printed: string, words: string): string {
  const command = new RegExp(`${words}.*?["\`](.*?)["\`]`).exec(printed)?.[1]
  ok(command, printed)
  return command
}

/** Commits a write in both services. */
async function write(id: number, value: string): Promise<void> {
  for (const name of services) await untilOutput(id, `${name} status`, new RegExp(`^${id} +ready`, 'm'))
  await host(id).run(`quorate kv put last ${value}; notes call add`)
}

/** Waits until both hosts and the qdevice vote, and checks that both hosts have this value. */
async function expectHealth(value: string): Promise<void> {
  for (const id of [1, 2]) {
    for (const name of services) await untilOutput(id, `${name} status`, /^All nodes are ready/)
    await untilOutput(id, 'corosync-quorumtool -s', /Expected votes: +3\n.*\nTotal votes: +3\n/)
    is(await host(id).run('quorate kv get last'), value)
  }
}

/** Host b loses power. Returns the command that the status of host a advises. */
async function loseSecond(): Promise<string> {
  await host(2).cutPower()
  return readAdvice(await untilOutput(1, 'quorate status', /This node has all data/), 'certainly off')
}

/**
 * Host a continues alone, and loses power. Host b returns, and is recovered. Returns the output of
 * `quorate recover`.
 */
async function recoverSecond(): Promise<string> {
  await host(1).run(await loseSecond())
  await write(1, 'abandoned')
  await host(1).cutPower()

  await host(2).restorePower()
  for (const name of services) await untilOutput(2, `${name} status`, /cannot know.*recover/)
  const votes = await waitForQdeviceVote(2)
  if (votes.includes('WaitForAll')) await host(2).run(`${caseOf('cancel-wait')[0]?.text}`)
  await untilOutput(2, 'corosync-quorumtool -s', /^Quorate: +Yes/m)

  const printed = await host(2).run('quorate recover --yes 2>&1')
  not.match(await host(2).run('notes recover --yes 2>&1'), 'its own group')

  await write(2, 'recovered')
  return printed
}

async function resetFirst(): Promise<void> {
  for (const name of services) {
    await untilOutput(1, `${name} status`, /The group was recovered on another node/)
    await host(1).run(`${name} reset --yes`)
  }
}

/** Host a boots, and reaches only the qdevice. */
async function bootFirstIsolated(): Promise<void> {
  await cluster.partition([[1, 3], [2]])
  await host(1).restorePower()
  await waitForQdeviceVote(1)
}

/** Host a continues without the other host and the qdevice. Then both return. */
async function surviveAlone(value: string): Promise<void> {
  await host(3).run('systemctl stop corosync-qnetd')
  const reason = /does not let the group continue.*If the qdevice is down/
  await checkFails(1, await loseSecond(), reason, /^Groups reached: notes, quorate\. .*\n$/)
  const status = await untilOutput(1, 'quorate status', /only while its host is certainly off/)
  not.match(status, 'pcs')

  const advice = readAdvice(status, 'If the qdevice is down')
  match(await doctor(), advice)

  await host(1).run(advice)
  await write(1, value)

  await host(3).run('systemctl start corosync-qnetd')
  await host(2).restorePower()
  const reminder = await untilOutput(1, 'quorate status', /^All nodes are ready.*The qdevice has no vote/s)
  const undo = readAdvice(status, 'undo this')
  is(readAdvice(reminder, 'that host is back'), undo)

  await host(1).run(undo)
  await expectHealth(value)
  await untilOutput(1, 'quorate status', /^All nodes are ready(?!.*has no vote)/s)
}

test('two hosts and a qdevice, configured as by pcs or Proxmox, run two services', async () => {
  await bootFresh([1, 2, 3])

  await Promise.all([
    host(3).run('apt install corosync-qnetd'),
    onBoth(`apt install corosync-qdevice ./quorate_0.3.0_amd64.deb
      echo QUORATE_POLICY=votequorum >>/etc/default/quorate; ${attachCommand}`),
    copyNotes('notes.mjs', 1),
  ])

  writeConf([1, 2], `${caseOf('qdevice')[0]?.text}`)
  for (const id of [1, 2, 3]) {
    host(id).write('/etc/default/notes', `${notesSettings}QUORATE_POLICY=votequorum\n`)
  }

  await host(1).run(`corosync-keygen; scp -p /etc/corosync/authkey 10.0.0.2:/etc/corosync
    corosync-qdevice-net-certutil -Q -n demo 10.0.0.3 10.0.0.1 10.0.0.2`)
  await onBoth(`systemctl enable corosync-qdevice; systemctl restart corosync corosync-qdevice quorate
    ./notes.mjs install --allow-root-access`)
  await write(1, 'first')

  await expectHealth('first')
})

test('`status` and `doctor` say that nobody reports a fencing, unless the group has a fencer', async () => {
  for (const name of services) {
    await untilOutput(1, `${name} status`, /survives no failure unattended.*\n.*three voters.*majority/)
  }

  match(await doctor(), /^warning +fencing .*\n.*Three voters with the policy majority/m)

  await host(1).run('quorate token create manager --role fencer')
  await untilOutput(1, 'quorate status', /^All nodes are ready(?!.*unattended)/s)
})

test('without wait_for_all, the advice lets a host continue without the qdevice, and can be undone', () =>
  surviveAlone('alone'))

test('`recover` names the other service, and its advice keeps the other host from continuing', async () => {
  const printed = await recoverSecond()

  match(printed, 'Keep the lost hosts off until they can reach this one')
  match(printed, 'See "notes status"')

  await cluster.partition([[1], [2, 3]])
  await host(1).restorePower()
  await untilOutput(1, 'quorate status', /Corosync has no quorum/)
  await runCase('hold-back')

  await cluster.partition([[1, 3], [2]])
  await host(1).losePower()
  await host(1).exec('systemctl is-system-running --wait')
  not.match((await host(1).exec('quorate status; notes status')).stdout, 'ready')

  await cluster.heal()
  await runCase('let-return')
  await host(1).losePower()
  await resetFirst()
  await expectHealth('recovered')
})

test('in a cluster that has wait_for_all, a host that boots after `recover` waits', async () => {
  await addQuorumLines(['wait_for_all: 1', 'expected_votes: 3'])
  await recoverSecond()
  await bootFirstIsolated()
  match((await host(1).exec('corosync-quorumtool -s')).stdout, /^Quorate: +No/m)

  for (const name of services) {
    await untilOutput(
      1,
      `${name} status`,
      /^Nothing can be committed.*never if the group was recovered there/,
    )
  }

  // Host b has lost the qdevice, and a recovered group needs Corosync's quorum like any other.
  await untilOutput(2, 'quorate status', /has all data, but Corosync has no quorum/)

  await cluster.heal()
  await resetFirst()
  await expectHealth('recovered')
})

test('reporting a fencing to one service points to the other service', async () => {
  const advice = await loseSecond()

  match(await host(1).run('quorate fenced 2 2>&1'), 'See "notes status"')

  await host(1).run(advice)
  await write(1, 'reported')
})

test('the host with all data boots alone, and the advice unblocks it', async () => {
  await host(1).losePower()
  await waitForQdeviceVote(1)

  await host(1).run(
    readAdvice(await untilOutput(1, 'quorate status', /has all data/), 'If the qdevice works'),
  )
  await write(1, 'booted')
  await host(2).restorePower()

  await expectHealth('booted')
})

test('with wait_for_all, the advice lets a host continue without the qdevice, and can be undone', () =>
  surviveAlone('alone-again'))

test('both hosts boot without the qdevice, and the advice unblocks them', async () => {
  await host(3).run('systemctl stop corosync-qnetd')
  for (const id of [1, 2]) await host(id).cutPower()
  for (const id of [1, 2]) await host(id).restorePower()

  await host(1).run(
    readAdvice(await untilOutput(1, 'quorate status', /all voters are present/), 'stop waiting'),
  )
  await write(1, 'both')
})

test('the qdevice host becomes the third voter of each service, and a failure needs no operator', async () => {
  await host(3).run(
    `apt install ./quorate_0.3.0_amd64.deb; ${attachCommand}; scp -p 10.0.0.1:/etc/corosync/authkey /etc/corosync`,
  )
  await onBoth('systemctl disable --now corosync-qdevice')
  writeConf([1, 2, 3], 'quorum {\nprovider: corosync_votequorum\n}\n')
  await host(1).run('corosync-cfgtool -R')
  await host(3).run('systemctl restart corosync; ./notes.mjs install --allow-root-access')

  const count = Number(await host(1).run('notes call add'))
  await runCase('change-policy')
  await runBlocks(
    caseOf('change-policy')
      .filter(({ text }) => !text.includes('cluster resume'))
      .map((block) => ({ ...block, text: block.text.replaceAll('quorate', 'notes') })),
  )

  await untilReady()
  await untilNotesReady(1)
  await host(1).powerOff()

  is(await host(3).run('notes call add; quorate kv get last'), `${count + 1}\nboth`)
})

test.run()
