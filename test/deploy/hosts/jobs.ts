// How the privileged process runs job commands. Continues with the hosts of security.ts.

import { is, match } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import { countProcesses, host, hostSuite, hosts, putJob, runJob } from './set-up.ts'

const test = hostSuite('jobs')

test('the privileged process rejects unlisted users, even if the service asks for them', async () => {
  // Speaks the socket's length-prefixed protocol directly, and asks to run `id` as the given user.
  const requestScript = `perl -MIO::Socket::UNIX -e '
    $s = IO::Socket::UNIX->new("/run/quorate-privileged") or die;
    print $s pack "N/a*", pack "(N/a*)*", "start", 1, 9 x 18, $ARGV[0], "/", 1, "/usr/bin/id";
    sysread $s, $_, 999, length or die until /refused|ended/; print'`

  const startAs = (user: string) =>
    host(1).run(`setpriv --reuid=quorate --clear-groups ${requestScript} ${user}`)

  match(await startAs('quorate-job'), /uid=\d+\(quorate-job\)/)
  for (const user of ['root', 'quorate']) match(await startAs(user), /does not permit/)
})

test('a job reads secrets only from files that its user may read', async () => {
  const key = '/etc/quorate/key.pem'
  for (const target of hosts) await target.run(`echo key | install -m 640 -g quorate /dev/stdin ${key}`)

  const request = { url: 'http://127.0.0.1:1', headerFiles: { key } }
  for (const fields of [{ envFiles: { KEY: key } }, { command: undefined, request }]) {
    match((await runJob('echo "$KEY"', fields))[1], /the user quorate-job may not read it/)
  }

  for (const target of hosts) {
    await target.run('echo hunter2 | install -m 640 -g quorate-job /dev/stdin /etc/secret')
  }

  match((await runJob('echo "<$KEY>"', { envFiles: { KEY: '/etc/secret' } }))[1], /<hunter2>/)
})

test("a command gets the same environment as under cron, without the service's sandbox", async () => {
  const [, output] = await runJob(`
    umask; ulimit -n; grep -E 'NoNewPrivs|SigIgn' /proc/self/status; grep -c ' /etc ' /proc/mounts; ls /proc/$$/fd`)
  // In order: the umask, the open file limit, no ignored signals, no NoNewPrivs, no mount on /etc, and only
  // descriptors 0, 1 and 2.
  match(output, /^0022\n1024\nSigIgn:\t0+\nNoNewPrivs:\t0\n0\n0\n1\n2\n$/m)
})

test('a run that times out leaves no process behind', async () => {
  const escapeCgroup =
    'for file in $(find /sys/fs/cgroup -name cgroup.procs); do echo $$ >$file; done 2>/dev/null'

  // The unusual duration 7001 identifies these processes in the process list.
  for (const command of [
    'timeout 1000 sleep 7001 & sleep 0.5',
    'env -i /usr/bin/timeout 1000 sleep 7001',
    `${escapeCgroup}; env -i setsid sleep 7001 &`,
  ]) {
    match((await runJob(command, { lock: 'db', timeout: '3s' }))[1], /longer than its timeout/)
    await waitUntil(async () => (await countProcesses('sleep', '7001')) === 0, 'no process of the run')
  }
})

/** Starts a job whose command hides on each host as well as it can. */
async function startHiddenJob(): Promise<void> {
  // The sum keeps "sleep 7002" out of the shell's own command line, so that only the sleep is counted.
  const command = 'trap "" TERM; env -i setsid sleep $((7000 + 2)) & exec cat /dev/stdout >/dev/null'
  await putJob('hidden', { command, nodes: 'every', whenLost: 'fail' })
  await host(1).run('quorate job run hidden')
  await waitForHiddenCommands(3)
}

const waitForHiddenCommands = (count: number): Promise<void> =>
  waitUntil(async () => (await countProcesses('sleep', '7002')) === count, `${count} hidden commands`)

test('commands die with the service or the privileged process, and none start while the latter is down', async () => {
  await startHiddenJob()

  // The hidden job reads its own output. This must not hold up others.
  is((await runJob('true', { nodes: 'every' }))[0], 0)

  await host(2).run('systemctl kill --kill-whom=main --signal=KILL quorate')
  await waitForHiddenCommands(2)

  await host(3).run(`systemctl stop quorate-privileged.socket
    systemctl kill --kill-whom=main --signal=KILL 'quorate-privileged@*'`)
  await waitForHiddenCommands(1)

  const waitForJobHosts = (names: string): Promise<void> =>
    waitUntil(async () => {
      const [, output] = await runJob('hostname', { nodes: 'every' })
      return `${output.match(/^[abc]$/gm)?.sort()}` === names
    }, `commands on ${names}`)
  await waitForJobHosts('a,b')
  match(await host(3).run('journalctl --unit=quorate'), /runs no commands until/)

  await host(3).run('systemctl start quorate-privileged.socket')
  await waitForJobHosts('a,b,c')

  await host(1).run('quorate job delete hidden; quorate job delete probe')
  await waitForHiddenCommands(0)
})

test('other commands keep running if the OOM killer kills one', async () => {
  is(await host(1).run("systemctl show --property=OOMPolicy --value 'quorate-privileged@*'"), 'continue\n')
})

test.run()
