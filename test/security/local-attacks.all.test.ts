// Local users attack the Debian package on hosts with systemd. Each test checks a guarantee in
// docs/operate/security.md.

import { readFileSync } from 'node:fs'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, not, ok } from 'uvu/assert'
import { buildTools, hostTools, missingPackages } from '../../scripts/install-packages.ts'
import { sharedDebian, sharedPackage } from '../deploy/hosts/shared-builds.ts'
import { clusterTest, needsRoot } from '../support/cluster-test.ts'
import { Host, home } from '../support/deploy/host.ts'
import { buildImpostor, impostorUid, runImpostor } from '../support/impostor.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const missing = missingPackages([...buildTools, ...hostTools])
const test = clusterTest(
  'local attacks',
  missing.length === 0 ? needsRoot : `It needs these Debian packages: ${missing.join(', ')}`,
)

let cluster: CorosyncCluster

/** `a` creates a cluster, and `b` joins it. `c` is a cluster that its owner has configured. */
let [a, b, c] = [] as unknown as [Host, Host, Host]

test.before(async () => {
  const [deb, system] = await Promise.all([sharedPackage(), sharedDebian()])
  cluster = await CorosyncCluster.start({ nodes: 3, daemons: [] })

  const boot = async (id: number): Promise<Host> => {
    const host = await Host.boot(cluster.node(id), system)
    host.write(`${home}/quorate.deb`, readFileSync(deb))
    await host.run('apt install ./quorate.deb')
    return host
  }
  ;[a, b, c] = await Promise.all([boot(1), boot(2), boot(3)])
  await a.run('quorate cluster init --patient; quorate kv put secret hunter2')
})

test.after(() => cluster?.close())

const asService = 'setpriv --reuid=quorate --regid=quorate --clear-groups'
const asNobody = `setpriv --reuid=${impostorUid} --regid=${impostorUid} --clear-groups`
const node = '/usr/lib/quorate/node/bin/node'

/** Repeats a shell command until it succeeds. */
const waitForSuccess = (host: Host, command: string): Promise<void> =>
  waitUntil(async () => (await host.exec(command)).code === 0, command)

const readPid = async (host: Host, unit: string): Promise<string> =>
  (await host.run(`systemctl show --property=MainPID --value ${unit}`)).trim()

/**
 * Runs a script in the background on `a`, until the result is disposed. Then restores Corosync and the
 * service.
 */
async function startAttacker(script: string): Promise<AsyncDisposable & { readonly pid: string }> {
  a.write('/usr/local/bin/attacker', script)
  await a.run(
    'systemd-run --collect --unit=attacker --property=KillSignal=KILL sh -e /usr/local/bin/attacker',
  )

  return {
    pid: await readPid(a, 'attacker'),
    async [Symbol.asyncDispose]() {
      await a.run('systemctl stop attacker; systemctl reset-failed; systemctl start corosync')
      // A blocking start would join an attempt that started without Corosync. That attempt fails, and systemd
      // retries it.
      await a.run('systemctl start --no-block quorate')
      await waitForSuccess(a, 'test "$(quorate kv get secret)" = hunter2')
    },
  }
}

async function diagnose(
  host: Host,
  check: string,
): Promise<{ result: string; message: string; hint: string }> {
  const { findings } = JSON.parse((await host.exec('quorate doctor --json')).stdout)
  return findings.find((finding: { check: string }) => finding.check === check)
}

test("the service rejects a user's Corosync that takes the sockets at a restart, and waits for the real one", async () => {
  for (const [name, content] of Object.entries(await buildImpostor())) {
    a.write(`/opt/impostor/${name}`, content)
  }

  for (const user of ['quorate', 'nobody']) {
    a.write(`/opt/impostor/uidgid.d/${user}`, `uidgid {\n  uid: ${user}\n}\n`)
  }

  const servicePid = await readPid(a, 'quorate')

  {
    await using impostor = await startAttacker(runImpostor('/opt/impostor'))

    await waitForSuccess(a, `ls /dev/shm/qb-corosync-${impostor.pid}-*`)
    await a.exec('systemctl restart corosync')
    const identity = `(uid ${impostorUid}, pid ${impostor.pid})`
    const readGroups = `${asNobody} corosync-cpgtool`
    await waitForSuccess(
      a,
      `journalctl --unit=quorate | grep -F '${identity}' || ${readGroups} | grep quorate`,
    )

    not.match(await a.run(readGroups), 'quorate')
  }

  is(await readPid(a, 'quorate'), servicePid)
})

test("no command or package script sends any data to another user who holds Corosync's sockets", async () => {
  await a.run('systemctl stop quorate corosync')
  await using squatter = await startAttacker(`exec ${asNobody} ${node} -e '
    for (const name of ["cfg", "cmap", "cpg", "quorum", "votequorum"])
      net.createServer((peer) => peer.on("data", () => peer.destroy(void fs.writeFileSync("/tmp/heard", name))))
        .listen(("\\0" + name).padEnd(108, "\\0"))
    fs.writeFileSync("/tmp/listening", "")'`)

  await waitForSuccess(a, 'rm /tmp/listening')
  const identity = `(uid ${impostorUid}, pid ${squatter.pid})`

  // Corosync's own ExecStop would run corosync-cfgtool.
  await a.run('systemctl mask --runtime corosync')

  try {
    match((await diagnose(a, 'daemon')).message, identity)
    match((await a.exec('quorate cluster init')).stderr, identity)

    await a.exec('systemctl start quorate')
    await waitForSuccess(a, `journalctl --unit=quorate | grep -F '${identity}'`)
    await a.exec('dpkg-reconfigure quorate')
    is((await a.exec('cat /tmp/heard')).stdout, '')
  } finally {
    await a.run('systemctl unmask --runtime corosync')
  }
})

test("while the service is down, root's commands do not fall back to a port that any user can take", async () => {
  await a.run('systemctl stop quorate')
  await using _ = await startAttacker(`exec ${asNobody} ${node} -e '
    http.createServer(({ url }, response) => response.end(void fs.appendFileSync("/tmp/requests", url))).listen(8090)'`)
  await waitForSuccess(a, 'curl -s http://127.0.0.1:8090/ready')

  for (const command of ['kv put secret hunter3', 'lock run db -- true', 'backup /tmp/backup', 'tls ca']) {
    await a.exec(`timeout 20 quorate ${command}`)
  }

  // The attacker received only this test's own readiness probe.
  is(await a.run('cat /tmp/requests'), '/ready')
})

/** As the service's user, makes Corosync log shell code to a file. Corosync then exits and is restarted. */
async function injectLine(host: Host, file: string): Promise<void> {
  host.write(
    '/opt/kill-node.cjs',
    `const cfg = require('/usr/lib/quorate/node_modules/koffi').load('libcfg.so.7')
    const handle = new BigUint64Array(1)
    cfg.func('int corosync_cfg_initialize(void *, void *)')(handle, null)
    cfg.func('int corosync_cfg_kill_node(uint64_t, int, const char *)')(handle[0], 1, '\\ntouch /owned\\n')`,
  )

  await host.run(`${asService} corosync-cmapctl -s logging.logfile str ${file}
    ${asService} corosync-cmapctl -s logging.to_logfile str yes
    ${asService} ${node} /opt/kill-node.cjs`)
  await waitForSuccess(host, '! systemctl is-active corosync')
  await host.run('systemctl reset-failed; systemctl restart corosync')
}

/** Returns whether root's next login runs the injected line. */
const becomesRoot = async (host: Host): Promise<boolean> =>
  // Each command runs in a login shell, which sources /etc/profile.d and thereby creates /owned.
  (await host.exec('rm -f /etc/profile.d/attack.sh; rm /owned')).code === 0

test('after `cluster init`, the user quorate cannot make Corosync write outside its own directories', async () => {
  // The attack works in a directory that Corosync may write to, so the failures below are meaningful.
  await injectLine(a, '/var/log/corosync/attack')

  match(await a.run('cat /var/log/corosync/attack'), /^touch \/owned$/m)

  // Like irqbalance, this process is root without capabilities, and sees all files.
  await using weak = await startAttacker('exec setpriv --bounding-set=-all sleep infinity')
  for (const root of ['', '/proc/1/root', `/proc/${weak.pid}/root`]) {
    await injectLine(a, `${root}/etc/profile.d/attack.sh`)
    is(await becomesRoot(a), false, root)
  }

  const rootHome = (await a.run('getent passwd root | cut -d: -f6')).trim()
  for (const file of ['/run/attack', '/dev/attack', `${rootHome}/attack`, '/var/lib/quorate/attack']) {
    await injectLine(a, file)
    await a.run(`test ! -e ${file}`)
  }

  is((await diagnose(a, 'sandbox')).result, 'ok')
})

test("Corosync's only writable mounts are its own directories and shared memory", async () => {
  const writable = await a.run(`nsenter --target ${await readPid(a, 'corosync')} --mount sh -c '
    for path in $(cut -d " " -f 2 /proc/self/mounts | sort -u); do if test -w $path -a ! -S $path; then echo $path; fi; done'`)

  // /run and the temporary directories are private, and the settings in /proc are separate mounts.
  const allowed = /^\/(proc|run|tmp|var\/tmp|var\/l(ib|og)\/corosync|dev\/shm)$/

  equal(
    writable
      .trim()
      .split('\n')
      .filter((path) => !allowed.test(path)),
    [],
  )
})

const readTokens = async (host: Host): Promise<{ id: string; inviter: number; node: number | null }[]> =>
  JSON.parse(await host.run('quorate cluster token ls --json'))

test('a revoked join token admits no host, and a used token admits no second host', async () => {
  const invite = async (): Promise<{ id: string; join: string }> => {
    const { id, address, token } = JSON.parse(await a.run('quorate cluster token create --json'))
    return { id, join: `quorate cluster join ${address} --token ${token}` }
  }
  const revoked = await invite()
  const used = await invite()

  await a.run(`quorate cluster token revoke ${revoked.id}`)
  match((await b.exec(revoked.join)).stderr, /revoked/)
  await b.run('test ! -e /etc/corosync/authkey')

  // Every user can lock this directory, which must not block the editor of the node list.
  await a.run(`systemd-run --unit=locker ${asNobody} flock /etc/corosync sleep infinity`)
  const printed = await b.run(`timeout ${hangLimitMs / 1000} ${used.join}`)
  is((await diagnose(b, 'sandbox')).result, 'ok')
  match((await c.exec(used.join)).stderr, /Another host has used/)

  // A clone of the host also has its secret.
  c.write('/var/lib/quorate-join/secret', await b.run('cat /var/lib/quorate-join/secret'))
  match((await c.exec(used.join)).stderr, /Another host has used/)

  // One host revokes the tokens that `init` and `join` have printed on both.
  const tokens = await readTokens(a)
  // The unused token from `init`, the token that admitted node 2, and the unused token from `join`.
  equal(
    tokens.map(({ inviter, node }) => [inviter, node]),
    [
      [1, null],
      [1, 2],
      [2, null],
    ],
  )
  match(printed, `quorate cluster token revoke ${tokens[2]?.id}`)

  for (const { id } of tokens) await a.run(`quorate cluster token revoke ${id}`)
  equal(await readTokens(b), [])
  match((await c.exec(`${/quorate cluster join .*/.exec(printed)}`)).stderr, /revoked/)
})

test("on another owner's cluster, the package admits nobody, and the fix that `doctor` suggests works", async () => {
  await c.run('corosync-keygen; systemctl restart corosync; apt install --reinstall ./quorate.deb')
  is((await diagnose(c, 'access')).result, 'failed')

  await c.run('quorate cluster attach --allow-root-access')
  await injectLine(c, '/etc/profile.d/attack.sh')
  is(await becomesRoot(c), true)

  const { result, hint } = await diagnose(c, 'sandbox')
  is(result, 'warning')

  await c.run(`${/"(.*)"/.exec(hint)?.[1]}`)
  // The fix takes effect only when Corosync restarts.
  is((await diagnose(c, 'sandbox')).result, 'warning')

  await c.run('systemctl restart corosync')
  is((await diagnose(c, 'sandbox')).result, 'ok')

  await injectLine(c, '/etc/profile.d/attack.sh')
  is(await becomesRoot(c), false)

  await waitForSuccess(c, 'quorate kv put key value')
})

test('systemd rates the sandboxes of the helpers as good', async () => {
  for (const unit of [
    'quorate-nodelist@any.service',
    'quorate-fenced@any.service',
    'quorate-refresh.service',
  ]) {
    const report = await a.run(`systemd-analyze security ${unit}`)
    // The scale runs from 0 (locked down) to 10 (fully exposed).
    ok(Number(/Overall exposure level for \S+ ([\d.]+)/.exec(report)?.[1]) < 2, report)
  }
})

test.run()
