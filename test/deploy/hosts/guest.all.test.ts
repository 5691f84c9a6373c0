// The package and a user's service as guests on two hosts that pcs manages.

import { readFileSync } from 'node:fs'
import { sandboxCommand } from 'quorate'
import { equal, is, match, not } from 'uvu/assert'
import { home } from '../../support/deploy/host.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { checkFails, copyNotes, notesSettings, untilNotesReady, untilOutput } from './notes.ts'
import {
  attachCommand,
  bootPcsCluster,
  cluster,
  host,
  hostSuite,
  hosts,
  readJoinCommand,
  runCase,
  untilReady,
} from './set-up.ts'
import { sharedConffilePackage } from './shared-builds.ts'

const test = hostSuite('guest')

const doctor = async (id: number): Promise<string> => (await host(id).exec('quorate doctor')).stdout
const asNotes = 'setpriv --reuid=notes --regid=notes --clear-groups'

const asService = 'setpriv --reuid=quorate --regid=quorate --clear-groups'
const installCommand = 'apt install ./quorate_0.3.0_amd64.deb 2>&1'

const readCorosyncPid = (id: number): Promise<string> =>
  host(id).run('systemctl show --property=MainPID corosync')

/** Returns whether the user quorate can use Corosync, also after Corosync has read uidgid.d again. */
async function isAdmitted(id: number): Promise<boolean> {
  await host(id).run('corosync-cfgtool -R')
  const { code, stderr } = await host(id).exec(`${asService} corosync-cmapctl totem.cluster_name`)
  if (code !== 0) match(stderr, 'CS_ERR_ACCESS')
  return code === 0
}

test('installing the package does not admit its user to a Corosync without a sandbox, and says so', async () => {
  await bootPcsCluster()
  await host(1).run('pcs cluster start --all --wait=300')
  await copyNotes('notes.mjs', 1)
  for (const target of hosts) {
    target.write('/etc/default/notes', `${notesSettings}QUORATE_POLICY=votequorum\n`)
    await target.run('chmod 600 /etc/default/notes')
  }

  const pid = await readCorosyncPid(1)

  const printed = await host(1).run(installCommand)

  is(await isAdmitted(1), false)
  is(await readCorosyncPid(1), pid)
  match(printed, /user quorate could become root.*--allow-root-access/)
  not.match(printed, /timed out|Could not execute/)
  for (const command of sandboxCommand.split(' && ')) match(printed, command)
})

test('until the user is admitted, the service stays stopped, and each command names the cause', async () => {
  const advice = /quorate cluster attach/

  is((await host(1).exec('systemctl is-active quorate')).stdout, 'inactive\n')
  match((await host(1).exec('quorate status')).stderr, advice)
  match(await doctor(1), /^FAILED +access .*\n.*quorate cluster attach/m)
  match((await host(1).exec(`cd /; ${asService} quorate serve --storage /tmp/data 2>&1`)).stdout, advice)

  await checkFails(1, 'quorate cluster attach', /user quorate could become root.*--allow-root-access/)
  is(await isAdmitted(1), false)
})

test('--allow-root-access admits the user, and an upgrade keeps the admission of a conffile', async () => {
  const setPolicy = 'echo QUORATE_POLICY=votequorum >>/etc/default/quorate'
  match(await host(1).run(`${setPolicy}; ${attachCommand} 2>&1`), /user quorate can become root/)

  host(2).write(`${home}/old.deb`, readFileSync(await sharedConffilePackage()))
  await host(2).run(`apt install ./old.deb; ${setPolicy}`)
  not.match(await host(2).run(installCommand), 'become root')

  await untilReady()
  equal([await isAdmitted(1), await isAdmitted(2)], [true, true])
})

test('`install` gives the same warning, and changes nothing without --allow-root-access', async () => {
  await checkFails(1, './notes.mjs install', /user notes could become root.*admit.*--allow-root-access/s)
  await host(1).run('! id notes; test ! -e /usr/local/lib/notes')

  for (const target of hosts) await target.run('./notes.mjs install --allow-root-access')
  await untilNotesReady(1)

  // The operator has already agreed.
  await host(1).run('./notes.mjs install')
})

test('`doctor` and `uninstall` name a user that the service admitted, and their advice revokes the access', async () => {
  match(await doctor(1), /^ok +access +.*root, .*notes.*quorate/m)

  await host(1).run(`${asNotes} corosync-cmapctl -s uidgid.uid.$(id -u nobody) u8 1`)
  // This value imitates an output line of corosync-cmapctl, as if the configuration admitted the user.
  const forged = 'x\nuidgid.config.uid.$(id -u nobody) (u8) = 1'
  await host(1).run(`${asNotes} corosync-cmapctl -s uidgid.note str "${forged}"`)
  match(await doctor(1), /^warning +access +.*nobody/m)

  const printed = await host(1).run('notes uninstall 2>&1')
  match(printed, /admits .*nobody/)

  // Run the command that `uninstall` quoted.
  await host(1).run(`${/"(corosync-cmapctl .*?)"/.exec(printed)?.[1]}`)
  match(await doctor(1), /^ok +access /m)
  not.match(await doctor(1), /^ok +access .*(nobody|notes)/m)

  await host(1).run('./notes.mjs install --allow-root-access')
})

test('`doctor` checks that a fencing report can reach each service', async () => {
  match(await doctor(1), /^warning +fencing .*no alert/m)

  await runCase('alert')
  match(await doctor(1), /^ok +fencing .*quorate, notes/m)

  await host(1).run('systemctl stop notes')
  match(await doctor(1), /^FAILED +service notes .*stopped/m)
  not.match(await doctor(1), /^ok +fencing /m)

  await host(1).run('systemctl start notes; systemctl stop quorate-fenced.socket')
  const advice = /^FAILED +fencing .*\n.*?"(.*?)"/m.exec(await doctor(1))?.[1]
  await host(1).run(`${advice}`)
  match(await doctor(1), /^ok +fencing /m)

  await untilNotesReady(1)
})

test('other users cannot report a fencing', async () => {
  const connect = `perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("/run/quorate-fenced") or die $!'`
  for (const user of ['nobody', 'quorate', 'notes']) {
    match((await host(1).exec(`runuser -u ${user} -- ${connect}`)).stderr, /Permission denied/)
  }
})

test("after Pacemaker's fencing, each service continues on the survivor", async () => {
  await cluster.partition([[1], [2]])
  await host(2).run('systemctl kill --signal=KILL corosync pacemaker; systemctl stop quorate notes pacemaker')
  for (const name of ['quorate', 'notes']) await untilOutput(1, `${name} status`, /fenced/)

  await host(1).run('pcs stonith confirm b --force')
  for (const command of ['quorate kv put app/greeting hello', 'notes call add']) {
    await waitUntil(async () => (await host(1).exec(command)).code === 0, command)
  }

  await cluster.heal()
  await host(2).run('pcs cluster start --wait=300')
  await untilReady()
  await untilNotesReady(1)
})

/**
 * Commands that operators run on a host that has started alone. Some of these fail by design, for example
 * with `two_node`.
 */
const recoveryCommands = [
  'pcs quorum status',
  'corosync-quorumtool -s',
  'corosync-cfgtool -s',
  'corosync-cfgtool -n',
  'corosync-cmapctl',
  'corosync-cmapctl -m stats',
  'pcs quorum unblock --force',
  'for round in $(seq 20); do corosync-cmapctl -s quorum.cancel_wait_for_all u8 1; done',
  'pcs quorum expected-votes 1',
  'corosync-quorumtool -e 1',
  'corosync-quorumtool -v 2',
  'corosync-quorumtool -v 1',
  'corosync-quorumtool -e 2',
  'corosync-cmapctl -s quorum.expected_votes u32 2',
  'corosync-cmapctl -d quorum.expected_votes',
  'corosync-cmapctl -s runtime.force_gather str yes',
  'corosync-cmapctl -s runtime.blackbox.dump_state str yes',
  'corosync-cmapctl -C all',
  'corosync-cfgtool -L',
  'corosync-cfgtool -R',
  'pcs cluster reload corosync',
]

test('the usual recovery commands harm neither Corosync nor the services', async () => {
  await host(1).run('pcs cluster stop b; pcs cluster stop a --force; pcs cluster start a')
  for (const name of ['quorate', 'notes']) await untilOutput(1, `${name} status`, /as node 1 sees it/)
  await untilOutput(1, 'pcs status nodes', /Online/)

  const readPids = (): Promise<string> =>
    host(1).run('systemctl show --property=MainPID corosync quorate notes')
  const before = await readPids()

  for (const command of recoveryCommands) {
    const { code, stderr } = await host(1).exec(command)
    equal(await readPids(), before, command)
    // A command may fail, but not because it is missing (127) or has wrong arguments.
    is(code === 127 || /usage/i.test(stderr), false, `${command}: ${stderr}`)
  }

  match(await host(1).run('corosync-quorumtool -s'), /^Quorate: +Yes/m)

  await host(1).run('quorate kv put app/greeting alone; notes call add; pcs cluster start b --wait=300')
  await untilReady()
  await untilNotesReady(1)
  equal(await readPids(), before)
})

test('removing the package revokes the admission, and installing it again does not restore it', async () => {
  match(await host(2).run('apt remove quorate 2>&1'), 'corosync-cfgtool -R')
  is(await isAdmitted(2), false)

  await host(2).run(installCommand)
  is(await isAdmitted(2), false)
})

test('the steps in deploy.md sandbox Corosync and admit the user', async () => {
  match(await doctor(1), /^warning +sandbox /m)

  await runCase('sandbox')
  await runCase('attach')
  await untilReady()
  for (const id of [1, 2]) await untilOutput(id, 'quorate doctor', /^ok +sandbox /m)
})

test('with the sandbox, installing the package is enough', async () => {
  await host(2).run('apt remove quorate')
  is(await isAdmitted(2), false)

  not.match(await host(2).run(installCommand), 'become root')
  await untilReady()
})

test('a purge leaves nothing, and the sandbox that Corosync keeps until its restart admits nobody', async () => {
  for (const target of hosts) await target.run('systemctl stop notes')
  for (const target of hosts) await target.run('notes uninstall; apt purge quorate')
  is(await host(1).run('find /etc /var/lib -name "*quorate*"'), '')

  for (const target of hosts) match(await target.run(installCommand), /user quorate could become root/)
  is(await isAdmitted(1), false)
})

test('after `pcs cluster destroy`, `cluster init` and `join` each need only one command', async () => {
  await host(1).run('pcs cluster destroy --all')

  const printed = await host(1).run('quorate cluster init --patient')
  await host(2).run(readJoinCommand(printed))

  await host(2).run('quorate kv put app/greeting hello')
  for (const id of [1, 2]) match(await doctor(id), /^ok +access .*^ok +sandbox /ms)
})

test.run()
