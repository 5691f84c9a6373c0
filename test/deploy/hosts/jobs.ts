// The commands of jobs under the privileged process. Continues with the hosts of security.ts.

import { is, match } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import { countProcesses, host, hostSuite, hosts, pidOf, putJob, runJob } from './set-up.ts'

const test = hostSuite('jobs')

test('the privileged process refuses users that are not listed, even if the service asks for them', async () => {
  const ask = `perl -MIO::Socket::UNIX -e '
    $s = IO::Socket::UNIX->new("/run/quorate-privileged") or die;
    print $s pack "N/a*", pack "(N/a*)*", "start", 1, 9 x 18, $ARGV[0], "/", 1, "/usr/bin/id";
    sysread $s, $_, 999, length or die until /refused|ended/; print'`

  const askFor = (user: string) => host(1).run(`setpriv --reuid=quorate --clear-groups ${ask} ${user}`)

  match(await askFor('quorate-job'), /uid=\d+\(quorate-job\)/)
  for (const user of ['root', 'quorate']) match(await askFor(user), /does not permit/)
})

test('a job takes secrets only from files that its user may read', async () => {
  const key = '/etc/quorate/key.pem'

  for (const each of hosts) await each.run(`echo key | install -m 640 -g quorate /dev/stdin ${key}`)
  const request = { url: 'http://127.0.0.1:1', headerFiles: { key } }
  for (const fields of [{ envFiles: { KEY: key } }, { command: undefined, request }]) {
    match((await runJob('echo "$KEY"', fields))[1], /the user quorate-job may not read it/)
  }

  for (const each of hosts) {
    await each.run('echo hunter2 | install -m 640 -g quorate-job /dev/stdin /etc/secret')
  }

  match((await runJob('echo "<$KEY>"', { envFiles: { KEY: '/etc/secret' } }))[1], /<hunter2>/)
})

test('a command gets the environment of cron, and none of the sandbox of the service', async () => {
  const [, output] = await runJob(`
    umask; ulimit -n; grep -E 'NoNewPrivs|SigIgn' /proc/self/status; grep -c ' /etc ' /proc/mounts; ls /proc/$$/fd`)
  match(output, /^0022\n1024\nSigIgn:\t0+\nNoNewPrivs:\t0\n0\n0\n1\n2\n$/m)
})

test('a run ends with all of its processes', async () => {
  const leave = 'for file in $(find /sys/fs/cgroup -name cgroup.procs); do echo $$ >$file; done 2>/dev/null'
  for (const command of [
    'timeout 1000 sleep 7001 & sleep 0.5',
    'env -i /usr/bin/timeout 1000 sleep 7001',
    `${leave}; env -i setsid sleep 7001 &`,
  ]) {
    match((await runJob(command, { lock: 'db', timeout: '3s' }))[1], /longer than its timeout/)
    await waitUntil(async () => (await countProcesses('sleep', '7001')) === 0, 'no process of the run')
  }
})

/** Starts a job whose command on each host has hidden itself as well as it can. */
async function startHiddenJob(): Promise<void> {
  const command = 'trap "" TERM; env -i setsid sleep $((7000 + 2)) & exec cat /dev/stdout >/dev/null'
  await putJob('hidden', { command, nodes: 'every', whenLost: 'fail' })
  await host(1).run('quorate job run hidden')
  await untilHidden(3)
}

const untilHidden = (count: number): Promise<void> =>
  waitUntil(async () => (await countProcesses('sleep', '7002')) === count, `${count} hidden commands`)

test('commands end with the service and with the privileged process, and none run while that is down', async () => {
  await startHiddenJob()

  // The hidden job reads its own output. This must not hold up others.
  is((await runJob('true', { nodes: 'every' }))[0], 0)

  await host(2).run(`kill -KILL ${await pidOf(2)}`)
  await untilHidden(2)
  await host(3).run(`systemctl stop quorate-privileged.socket
    kill -KILL $(systemctl show --property=MainPID --value 'quorate-privileged@*')`)
  await untilHidden(1)
  const untilHosts = (names: string): Promise<void> =>
    waitUntil(async () => {
      const [, output] = await runJob('hostname', { nodes: 'every' })
      return `${output.match(/^[abc]$/gm)?.sort()}` === names
    }, `commands on ${names}`)

  await untilHosts('a,b')
  match(await host(3).run('journalctl --unit=quorate'), /runs no commands until/)

  await host(3).run('systemctl start quorate-privileged.socket')
  await untilHosts('a,b,c')
  await host(1).run('quorate job delete hidden; quorate job delete probe')
  await untilHidden(0)
})

test('other commands continue if the kernel kills one because memory is short', async () => {
  is(await host(1).run("systemctl show --property=OOMPolicy --value 'quorate-privileged@*'"), 'continue\n')
})

test.run()
