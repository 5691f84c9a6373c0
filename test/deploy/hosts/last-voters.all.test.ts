// Tries every command that removes a voter. One of three voters is gone, so both groups need node 2. No
// command may stop a group silently.

import { equal, is, match, not } from 'uvu/assert'
import { checkFails, copyNotes, notesSettings, untilNotesReady, untilOutput } from './notes.ts'
import { host, hostSuite, hosts, installCluster, untilReady } from './set-up.ts'

const test = hostSuite('last voters')

const needsNode2 = /cannot work without node 2, because these voters are not ready: 3/

/** The arguments of each command that must fail on host 2, and its reason. */
const rejected: Readonly<Record<string, readonly [args: string, reason: RegExp]>> = {
  'cluster remove': ['2', /votes in the group notes/],
  install: ['', needsNode2],
  'members remove': ['2', /would lose its majority/],
  'members replace': ['2 3', /would lose its majority/],
  recover: ['--yes', /The group works on this node/],
  reset: ['', needsNode2],
  rollback: ['', needsNode2],
  uninstall: ['', needsNode2],
}

/** Commands that neither stop a voter nor remove a vote. A new command belongs here or in `rejected`. */
const harmless = [
  'call',
  'job',
  'kv',
  'lock',
  'config',
  'tls',
  'token',
  'upgrade',
  'fenced',
  'serve',
  'completion',
  'doctor',
  'effects',
  'events',
  'help',
  'page',
  'status',
  'version',
  'backup',
  'check',
  'inspect',
  'log',
  'replay',
  'restore',
  'cluster attach',
  'cluster init',
  'cluster join',
  'cluster resume',
  'cluster token',
  'members add',
  'members ls',
  'node drain',
  'node resume',
]

/** Returns the commands that a CLI's help lists, except the harmless ones. */
async function listCommands(cli: string, path = ''): Promise<string[]> {
  if (harmless.includes(path)) return []

  const help = await host(2).run(`${cli} ${path} --help`)
  const sections = help.split('\n\n').filter((section) => /^(?!Usage|Arguments|Example).*:\n/.test(section))
  const names = /^Usage:.*command[\]>]/.test(help)
    ? sections.join('\n').match(/(?<=^ {2})(?!help)[a-z][a-z-]*/gm)
    : null
  if (names === null) return [path]

  return (await Promise.all(names.map((name) => listCommands(cli, `${path} ${name}`.trim())))).flat()
}

const readPids = (): Promise<string> => host(2).run('systemctl show --property=MainPID quorate notes')

test('while all voters work, `node drain` does not warn, and `uninstall` says what remains', async () => {
  await installCluster()
  await copyNotes('notes.mjs', 1)
  for (const target of hosts) {
    target.write('/etc/default/notes', notesSettings)
    await target.run('./notes.mjs install')
  }

  // A rollback needs a previous build.
  await host(2).run('echo >>notes.mjs; ./notes.mjs install')
  await untilReady()
  await untilNotesReady(2)

  not.match(await host(2).run('quorate node drain 2>&1; quorate node resume'), 'Warning')
  match(await host(3).run('notes uninstall 2>&1'), /Node 3 keeps its vote.*"notes members remove 3"/)

  await host(3).run('systemctl stop quorate')
})

test('each command that would take node 2 away fails, and changes nothing', async () => {
  const before = await readPids()
  const seen = new Set<string>()

  for (const cli of ['quorate', 'notes']) {
    for (const command of await listCommands(cli)) {
      seen.add(command)
      const [args, reason] = rejected[command] ?? []
      if (reason !== undefined) await checkFails(2, `${cli} ${command} ${args}`, reason)
    }
  }

  equal([...seen].sort(), Object.keys(rejected))
  is(await readPids(), before)

  await host(2).run('quorate kv put app/greeting hello; notes call add')
})

test('`node drain`, which prepares a stop, warns for each service', async () => {
  const printed = await host(2).run('quorate node drain 2>&1; quorate node resume')
  for (const group of ['quorate', 'notes']) {
    match(printed, `Warning: The group ${group} cannot work without node 2`)
  }
})

test('Quorate does not block systemd or apt, but warns', async () => {
  match(
    await host(2).run('systemctl restart notes; journalctl --sync; journalctl -u notes -p warning'),
    needsNode2,
  )
  match(await host(2).run('apt install ./quorate_0.4.0_amd64.deb 2>&1'), needsNode2)
  match(await host(2).run('apt remove quorate 2>&1'), needsNode2)
})

test('following the advice of `uninstall` shrinks the group to one working voter, and then removes it', async () => {
  await host(1).run('notes members remove 3')
  await checkFails(2, 'notes uninstall', /no voter to spare.*notes members/)
  await host(1).run('notes members remove 2')
  await untilOutput(2, 'notes members', /^2 +b +standby/m)
  not.match(await host(2).run('notes uninstall 2>&1'), 'vote')

  await host(1).run('notes call add')
  const advice = /anyway, first run "(.*?)"/.exec(
    await checkFails(1, 'notes uninstall', /no voter to spare/),
  )?.[1]
  match(await host(1).run(`${advice}; notes uninstall 2>&1`), 'its group may need it')
})

test.run()
