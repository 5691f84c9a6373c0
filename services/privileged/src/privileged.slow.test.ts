// Tests the launcher as the privileged process: as root, behind a socket, with a list of permitted users.

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, chmodSync, chownSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { dirname } from 'node:path'
import { servePrivileged } from '@quorate/test-support/privileged'
import { hasEnded } from '@quorate/test-support/process-state'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, instance, is, match, ok } from 'uvu/assert'
import { fromNow, launch, run } from './commands.test-support.ts'
import { encode } from './connection.ts'
import { CommandLost, PrivilegedLauncher } from './index.ts'

const isRoot = process.getuid?.() === 0
const rootTest = isRoot ? test : test.skip
if (!isRoot) console.log('The tests of the privileged process are skipped. They need root.')

const caught = (error: unknown): unknown => error

async function open(options: { hasCgroups?: boolean } = {}) {
  const privileged = await servePrivileged(['nobody', 'daemon'], options)
  const outages: string[] = []
  const launcher = new PrivilegedLauncher(privileged.socket, {
    onChange: () => {},
    onOutage: (reason) => outages.push(reason),
  })

  await waitUntil(() => launcher.users.length > 0)
  return { ...privileged, launcher, outages }
}

rootTest(
  'a command runs as the named user or else the first listed one, and inherits nothing from root',
  async () => {
    await using opened = await open()
    const command =
      'id -un >/dev/stdout; id -G; umask; echo $HOME; grep -E "Cap[PE]|SigIgn" /proc/self/status'

    const [, output] = await run(opened.launcher, command)

    // Expects the user, only its own group, the umask and the home, and no ignored signals or capabilities.
    match(output, /^nobody\n65534\n0022\n\/\nSigIgn:\t0+\nCapPrm:\t0+\nCapEff:\t0+\n$/)
    is(
      (await run(opened.launcher, 'id -un; pwd', { user: 'daemon', directory: undefined }))[1],
      'daemon\n/usr/sbin\n',
    )
  },
)

rootTest("a command gets its user's current groups", async () => {
  await using opened = await open()
  is((await run(opened.launcher, 'id -G'))[1], '65534\n')

  // The privileged process has its own mounts, so nothing else sees this file.
  const groups = `${opened.usersFile}.group`
  writeFileSync(groups, `${readFileSync('/etc/group', 'utf8')}late:x:54321:nobody\n`)
  const mount = ['--mount', `--target=${opened.processes[0]?.pid}`, 'mount', '--bind', groups, '/etc/group']
  is(spawnSync('nsenter', mount).status, 0)
  is((await run(opened.launcher, 'id -G'))[1], '65534 54321\n')
})

rootTest("the working directory is entered with the user's permissions", async () => {
  await using opened = await open()

  const [exit, output] = await run(opened.launcher, 'ls', { directory: dirname(opened.usersFile) })

  is(exit.code, 126)
  match(output, /Permission denied/)
})

rootTest('only listed users are permitted, and changing the list needs no restart', async () => {
  await using opened = await open()
  const { launcher, usersFile } = opened

  for (const user of ['root', '0', 'bin', 'nobody\n', 'nobody\0', '# Users']) {
    match(`${await run(launcher, 'id', { user }).catch(caught)}`, /does not permit/)
  }

  appendFileSync(usersFile, ' bin # a comment\nunknown-user\n')
  await waitUntil(() => launcher.users.includes('bin'))
  is((await run(launcher, 'id -un', { user: 'bin' }))[1], 'bin\n')
  equal(await run(launcher, 'id', { user: 'unknown-user' }), [
    { code: 126, signal: null },
    'There is no user unknown-user\n',
  ])
})

rootTest('a user list may have a byte order mark, CRLF and no final newline', async () => {
  await using opened = await open()
  const { launcher, usersFile } = opened

  writeFileSync(usersFile, '\ufeffbin\r\n# A comment\r\ndaemon')

  is((await run(launcher, 'id -un', { user: 'bin' }))[1], 'bin\n')
  await waitUntil(() => launcher.users.join() === 'bin,daemon')
})

rootTest('a user list that anyone but root can write permits nobody', async () => {
  await using opened = await open()
  const { launcher, usersFile } = opened

  // The file is writable by its group, by everybody, or by an owner other than root.
  for (const [owner, mode] of [
    [0, 0o664],
    [0, 0o646],
    [1, 0o644],
  ] as const) {
    chownSync(usersFile, owner, 0)
    chmodSync(usersFile, mode)
    match(`${await run(launcher, 'id').catch(caught)}`, /must belong to root/)
  }

  await waitUntil(() => launcher.users.length === 0)
})

rootTest('a malformed request closes the connection and kills its commands', async () => {
  await using privileged = await servePrivileged(['nobody'])

  // The words are the id, the deadline, the user, the directory, the number of arguments, and the arguments.
  const start = encode('start', 1, fromNow(3_600_000), '', '/', 3, '/bin/sh', '-c', 'echo "<$$>"; sleep 1000')

  // A message and each of its words start with a four-byte length. `cutOff` ends within a word's length.
  const tooLong = Buffer.from('ffffffff', 'hex')
  const cutOff = Buffer.from('00000002ffff', 'hex')

  // Sending `start` a second time is malformed, because its id is in use.
  for (const request of [start, tooLong, cutOff, encode(), encode('kill', 1, 1), encode('renew', 1, 'inf')]) {
    const socket = connect(privileged.socket)
    let responses = ''
    socket.on('data', (data) => {
      responses += data
    })

    socket.write(start)
    await waitUntil(() => /<\d+>/.test(responses))
    socket.write(request)
    await once(socket, 'close')

    is(hasEnded(Number(/<(\d+)>/.exec(responses)?.[1])), true)
  }
})

rootTest('while the privileged process is down, there are no users and no commands', async () => {
  await using opened = await open()
  const { launcher, outages } = opened
  const { ended, pid } = launch(launcher, 'echo $PPID; sleep 1000')

  process.kill(await pid(), 'SIGKILL')
  instance(await ended.catch(caught), CommandLost)
  equal([launcher.users, outages.length], [[], 1])
  instance(await run(launcher, 'true').catch(caught), CommandLost)

  await waitUntil(() => launcher.users.length > 0)
  is((await run(launcher, 'echo again'))[1], 'again\n')
})

const hostHasCgroups = ['', '/unified'].some((path) => existsSync(`/sys/fs/cgroup${path}/cgroup.controllers`))
if (!hostHasCgroups) console.log('The tests of cgroups are skipped. They need cgroups of version 2.')
const cgroupTest = hostHasCgroups ? rootTest : test.skip

for (const hasCgroups of [true, false]) {
  const variant = hasCgroups ? 'with cgroups' : 'without cgroups'
  const variantTest = hasCgroups ? cgroupTest : rootTest
  const detachers = ['env -i timeout 1000', 'setsid', ...(hasCgroups ? ['env -i setsid'] : [])]

  variantTest(`${variant}, a run lasts until its background processes exit`, async () => {
    await using opened = await open({ hasCgroups })
    const runs = detachers.map((detach) =>
      run(opened.launcher, `${detach} sh -c 'sleep 0.5; echo done' & sleep 0.1`),
    )
    for (const [, output] of await Promise.all(runs)) is(output, 'done\n')
  })

  variantTest(`${variant}, a run lasts while its last process calls execve(2)`, async () => {
    await using opened = await open({ hasCgroups })
    const again = '[ $1 = 200 ] && echo done || exec sh -c "$0" "$0" $(($1 + 1))'
    const command = `setsid sh -c '${again}' '${again}' 0 & sleep 0.02`

    const runs = Array.from({ length: 12 }, () => run(opened.launcher, command))

    for (const [, output] of await Promise.all(runs)) is(output, 'done\n')
  })

  variantTest(`${variant}, losing a lease kills all of the run's processes, and no others`, async () => {
    await using opened = await open({ hasCgroups })
    const bystander = launch(opened.launcher, 'echo $$; sleep 1000')

    for (const detach of detachers) {
      const command = `${detach} sh -c 'trap "" TERM; echo $$; exec sleep 1000' &`
      const launched = launch(opened.launcher, command, { killAfterMs: 50 })
      const pid = await launched.pid()

      launched.lose()
      await launched.ended

      ok(hasEnded(pid), detach)
    }

    is(hasEnded(await bystander.pid()), false)

    bystander.lose()
    await bystander.ended
  })
}

cgroupTest("a run's cgroup is removed when the run finishes", async () => {
  await using opened = await open()
  const command = 'ls -d /sys/fs/cgroup/unified$own /sys/fs/cgroup$own 2>/dev/null'

  const [, path] = await run(opened.launcher, `own=$(sed -n s/^0:://p /proc/self/cgroup); ${command}`)

  match(path, /^\S+\/quorate-run-\S+\n$/)
  is(existsSync(path.trim()), false)
})

test.run()
