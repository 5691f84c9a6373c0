// Follows docs/services/tutorial.md word for word: saves its files, runs its commands, and compares what they
// print. Its hosts have Debian 12, systemd and Quorate's package. Later tests cover the common mistakes and
// failures of `install`.
//
// A block of commands runs on the reader's computer, unless `node=…` names hosts. `keeps-running` marks a
// server. A block of text is the output of the commands before it.

import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { equal, is, match, ok } from 'uvu/assert'
import { cluster, host, hostSuite, installCluster } from '../deploy/hosts/set-up.ts'
import { home } from '../support/deploy/host.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { run } from '../support/tools.ts'
import { waitUntil } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const test = hostSuite('the tutorial of a service')

const [beforeUpgrade = '', upgrade = ''] = readFileSync(
  join(root, 'docs/services/tutorial.md'),
  'utf8',
).split('## 9. ')
const clone = join(temporaryFolder('tutorial'), 'quorate')
const project = join(clone, '../tickets')

/** Runs commands on the reader's computer. It has node 4's network, because the tutorial has fixed ports. */
function start(commands: string) {
  const env = { PATH: process.env['PATH'], HOME: process.env['HOME'] }
  const child = cluster.node(4).spawn('sh', ['-ec', commands], { cwd: project, env, detached: true })
  const exit = once(child, 'close')
  const terminal = {
    child,
    output: '',
    errors: '',
    /** Waits for the commands to exit, and returns the output. */
    async finish(): Promise<string> {
      is((await exit)[0], 0, `${commands}${terminal.output}${terminal.errors}`)
      return terminal.output
    },
    async [Symbol.asyncDispose]() {
      if (child.exitCode === null && child.signalCode === null) process.kill(-(child.pid as number), 'SIGINT')
      await exit
    },
  }

  child.stdout.on('data', (chunk) => (terminal.output += chunk))
  child.stderr.on('data', (chunk) => (terminal.errors += chunk))
  return terminal
}

/** Runs commands that need the npm registry, which node 4 cannot reach. `scp` copies to the hosts. */
async function build(commands: string): Promise<void> {
  const copies = join(project, 'copies')
  await run('sh', ['-ec', `scp() { echo "$1 $2" >>copies; }\n${commands}`], project)

  for (const [, file = '', name = ''] of readFileSync(copies, 'utf8').matchAll(/^(\S+) root@(\w):$/gm)) {
    const target = host('abc'.indexOf(name) + 1)
    target.write(join(home, basename(file)), readFileSync(join(project, file)))
    await target.run(`chmod +x ${basename(file)}`)
  }

  rmSync(copies)
}

/** Runs commands on the hosts that `node=…` names, and returns the last host's output. */
async function runOnHosts(nodes: string, commands: string): Promise<string> {
  const ids = nodes === 'each' ? [1, 2, 3] : [Number(nodes)]

  let printed = ''
  for (const id of ids) printed = await host(id).run(commands)
  return printed
}

async function follow(page: string): Promise<void> {
  let printed = ''
  let server: ReturnType<typeof start> | undefined
  await using _ = { [Symbol.asyncDispose]: async () => server?.[Symbol.asyncDispose]() }

  for (const [, language, marks = '', text = ''] of page.matchAll(/^```(\w+)(.*?)\n(.*?)^```/gms)) {
    const nodes = /node=(\S+)/.exec(marks)?.[1]
    if (language === 'text') {
      is(printed, text)
    } else if (language !== 'sh') {
      writeFileSync(join(project, 'src', /^\/\/ (\S+)/.exec(text)?.[1] ?? ''), text)
    } else if (marks.includes('in-clone')) {
      await run('sh', ['-ec', text], clone)
    } else if (text.includes('npm run build')) {
      await build(text)
    } else if (nodes !== undefined) {
      printed = await runOnHosts(nodes, text)
    } else if (!marks.includes('keeps-running')) {
      printed = await start(text).finish()
    } else {
      const started = start(text)
      server = started

      await waitUntil(
        () => started.output.includes('in a browser') || started.child.exitCode !== null,
        () => started.output,
      )

      match(started.output, 'listens on', `${text}${started.output}${started.errors}`)
    }
  }
}

test('each step works, from a clone to three hosts', async () => {
  const files = 'git ls-files -z --cached --others --exclude-standard'

  await run('sh', [
    '-ec',
    `mkdir "$0"; ${files} | tar c --null --ignore-failed-read -T - | tar x -C "$0"`,
    clone,
  ])

  await installCluster()
  await follow(beforeUpgrade)

  ok(existsSync(join(project, 'dist/tickets.mjs')))
})

test('npm run dev keeps the data through each save', async () => {
  const file = join(project, 'src/v1.ts')
  const original = readFileSync(file, 'utf8')
  await using dev = start('npm run dev')
  const waitForStarts = (count: number) =>
    waitUntil(
      () => dev.output.split('in a browser').length > count,
      () => dev.output + dev.errors,
    )

  await waitForStarts(1)
  const seats = ['A1']

  // The saves add a reducer, add a field, introduce a typo, and restore the original.
  for (const [from, to] of [
    ['reducers: {', 'reducers: { clear({ seats }) { seats.clear() },'],
    ['initial: () => ({', 'initial: () => ({ visits: 0,'],
    ['ctx.cancel', 'ctx.cancle'],
    ['', ''],
  ] as const) {
    const order = `'{"seat": "A1${seats.length}", "customer": "ann"}'`

    await start(`for verb in hold buy; do npx tsx src/main.ts call $verb ${order} || true; done`).finish()
    seats.push(`A1${seats.length}`)
    writeFileSync(file, original.replace(from, to))
    await waitForStarts(seats.length)

    equal(JSON.parse(await start(`npx tsx src/main.ts call seatsOf '"ann"'`).finish()), seats, to)
  }

  match(dev.output, /adds reducer 'clear'.*adds field 'visits'.*changes reducer 'buy'/s)
})

const waitForActive = (id: number): Promise<void> =>
  waitUntil(async () => (await host(id).exec('systemctl is-active tickets')).code === 0, 'the node')

/** Holds one seat after the other, until its input ends. A command that is applied twice fails as `taken`. */
const load = `
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@quorate/client'

const [token, ca] = ['token', 'ca.pem'].map((file) => readFileSync(file, 'utf8').trim())
const tickets = connect([1, 2, 3].map((id) => \`https://10.0.0.\${id}:8080\`), { token, ca })
const heldAtMs = []
process.stdin.resume()
while (!process.stdin.readableEnded) {
  const nowMs = Date.now()
  await tickets.submit.hold({ seat: \`\${heldAtMs.length}\`, customer: 'load' })
  console.log(heldAtMs.push(nowMs))
  await sleep(20)
}
const seats = new Set(await tickets.query.seatsOf('load'))
assert.deepEqual(heldAtMs.filter((ms, seat) => Date.now() - ms < 540_000 && !seats.has(\`\${seat}\`)), [])
await tickets.close()`

test('a client loses nothing and sees no error during a reboot and the upgrade', async () => {
  await host(1).run('tickets tls enable')
  writeFileSync(join(project, 'token'), await host(1).run('tickets token create shop --role client'))
  writeFileSync(join(project, 'ca.pem'), await host(1).run('tickets tls ca'))
  writeFileSync(join(project, 'load.js'), load)

  await using client = start('exec node load.js')
  const waitForProgress = async (): Promise<void> => {
    const { length } = client.output
    await waitUntil(() => client.output.length > length + 100 || client.child.exitCode !== null)
    ok(client.output.length > length + 100, client.errors)
  }

  await waitForProgress()

  await host(1).reboot()
  await waitForActive(1)
  await waitForProgress()

  await follow(upgrade)
  await waitForProgress()

  client.child.stdin.end()
  await client.finish()
})

test('the node runs as its own user in a sandbox, and talks to the others on a fixed port', async () => {
  const pid = 'pid=$(systemctl show --property=MainPID --value tickets)'
  const inspectProcess = `${pid}; stat -c %U /proc/$pid; grep -E '^(NoNewPrivs|CapBnd)' /proc/$pid/status`

  match(await host(2).run(inspectProcess), /^tickets\nCapBnd:\t0+\nNoNewPrivs:\t1\n$/)
  is(await host(2).run("stat -c '%U %a' /var/lib/tickets"), 'tickets 700\n')
  // /proc/net/tcp lists ports in hex.
  match(await host(2).run('cat /proc/net/tcp'), `:${(18_080).toString(16).toUpperCase()} `)

  await waitUntil(
    async () => /^All nodes are ready\. /.test((await host(2).exec('tickets status')).stdout),
    'no problem',
  )
})

// Mistakes and failures of `install` and `uninstall`.

/** Builds this module, and copies it to host 2 as other.mjs. */
async function buildOther(code: string): Promise<void> {
  writeFileSync(
    join(project, 'src/other.ts'),
    `import { defineService, serve } from '@quorate/server'\n${code}`,
  )
  await build('npx quorate-build src/other.ts other.mjs; scp other.mjs root@b:')
}

const checkInstalled = (file: string) => host(2).run(`cmp ${file} /usr/local/lib/tickets/tickets.mjs`)

async function checkWorks(): Promise<void> {
  await checkInstalled('tickets.mjs')
  is(await host(2).run('systemctl is-active tickets; tickets call sold'), 'active\n1\n')
}

async function failToInstall(command: string, reason: RegExp): Promise<void> {
  const { code, stdout, stderr } = await host(2).exec(command)
  equal([code, stdout], [1, ''], stderr)
  match(stderr, reason)
}

test('a build that is too old for the data is rejected or rolled back', async () => {
  await buildOther("import { service } from './v1.ts'\nawait serve(service)")
  await failToInstall('./other.mjs install', /already runs version 2/)

  await host(2).run('systemctl stop tickets')
  await failToInstall('./other.mjs install', /does not start: .*version.*\nThe old build runs again/)
  await checkWorks()
})

test('a build that fails at startup is rolled back, even after an interrupted attempt', async () => {
  await buildOther(`import { machine, service } from './v2.ts'
    const setup = () => { throw new Error('No database') }
    await serve(defineService({ ...service.definition, machine, setup }), { name: process.env.NAME ?? 'tickets' })`)

  const written = 'cmp -s other.mjs /usr/local/lib/tickets/tickets.mjs'
  await host(2).run(`./other.mjs install & until ${written}; do sleep 0.01; done; kill -KILL $!`)

  await failToInstall('./other.mjs install', /does not start: .*No database.*\nThe old build runs again/)
  await checkWorks()
})

test('if the old build cannot open the data either, the new one stays', async () => {
  host(2).write('/etc/default/tickets', 'QUORATE_STORAGE=/etc\n')
  await failToInstall('./other.mjs install', /\nNeither does the old one: .*\/etc/)
  await checkInstalled('other.mjs')

  await host(2).run('rm /etc/default/tickets; ./tickets.mjs install')
  await checkWorks()
})

test("install and uninstall leave existing users, units and files with the service's name alone", async () => {
  const listFiles = () => host(2).run('ls -lR /etc/systemd/system /usr/local /etc/corosync; ls -l /var/lib')

  host(2).write('/usr/local/bin/mine', '')
  const before = await listFiles()

  for (const [name, taken] of [
    ['backup', /the user backup/],
    ['ssh', /the unit ssh.service/],
    ['dpkg', /\/usr\/bin\/dpkg, .*\/var\/lib\/dpkg/],
    ['lock', /\/run\/lock/],
    ['user', /\/run\/user/],
    ['mine', /\/usr\/local\/bin\/mine/],
    ['Tickets', /lower-case/],
  ] as const) {
    for (const verb of ['install', 'uninstall']) {
      await failToInstall(`NAME=${name} ./other.mjs ${verb}`, taken)
    }
  }

  is(await listFiles(), before)
})

test('the service stops and starts with Corosync, and is not installed without it', async () => {
  await host(2).run('systemctl stop corosync')
  is((await host(2).exec('systemctl is-active tickets')).stdout, 'inactive\n')

  await failToInstall('./tickets.mjs install', /Corosync is stopped/)

  await host(2).run('systemctl start corosync')
  await waitForActive(2)
  await checkWorks()
})

test('install does not restart a node that the group needs, and fails if the node has no majority', async () => {
  await host(3).run('systemctl stop tickets')
  await failToInstall('./tickets.mjs install', /voters are not ready: 3\./)
  await checkWorks()

  await host(1).run('systemctl stop tickets')
  await host(2).run('systemctl stop tickets')
  await failToInstall('./tickets.mjs install', /its node is not primary \(no-quorum/)

  for (const id of [1, 3]) await host(id).run('systemctl start tickets')
  await waitForActive(2)
  await checkWorks()
})

test('uninstall keeps the data, and a later install reuses it', async () => {
  // Corosync has restarted on this host, and so has read the user from uidgid.d.
  match(await host(2).run('tickets uninstall 2>&1'), 'run "corosync-cfgtool -R"')

  await host(2).run('corosync-cfgtool -R')
  is((await host(2).run('./tickets.mjs uninstall 2>&1')).includes('Corosync admits'), false)
  is(await host(2).run('find /etc /usr/local /run /var/lib -name "tickets*"'), '/var/lib/tickets\n')
  match(await host(2).run('./tickets.mjs replay /var/lib/tickets --json'), '"sold":1')

  await host(2).run('umask 077; ./tickets.mjs install')
  await checkWorks()
})

test("a host cannot be removed while it votes in the service's group, even if it does not run the service", async () => {
  await host(3).run('tickets uninstall')
  const { code, stderr } = await host(3).exec('quorate cluster remove c')

  is(code, 1)
  match(stderr, 'votes in the group tickets. First run "tickets members remove 3"')

  await host(1).run('tickets members remove 3')
  await host(1).run('quorate cluster remove c')
  await checkWorks()
})

test('on two hosts, a new group needs an explicit policy', async () => {
  for (const id of [1, 2]) {
    await host(id).run('systemctl stop tickets; tickets uninstall; rm -r /var/lib/tickets')
  }

  await failToInstall('./tickets.mjs install', /QUORATE_POLICY=votequorum/)
  for (const id of [1, 2]) host(id).write('/etc/default/tickets', 'QUORATE_POLICY=votequorum\n')

  equal(JSON.parse(await host(2).run('./tickets.mjs install --json')), { state: 'bootstrap', missing: [1] })
  match(await host(1).run('./tickets.mjs install'), 'The node is up to date. The group runs version 2.')
})

test.run()
