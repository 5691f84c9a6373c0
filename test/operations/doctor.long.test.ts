// `quorate doctor` on real Corosync daemons, with real faults.

import { chmodSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match } from 'uvu/assert'
import { clusterTest, longTokenMs, needsRoot } from '../support/cluster-test.ts'
import { program, ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('quorate doctor', needsRoot)

let cluster: CorosyncCluster
let storage: string

const conf = '/etc/corosync/corosync.conf'
const key = '/etc/corosync/authkey'
const serviceUid = 61_234

async function shell(command: string, nodeid = 1): Promise<void> {
  const { code, stderr } = await cluster.node(nodeid).exec('sh', ['-ec', command])
  is(code, 0, stderr)
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs, crypto: true })
  storage = temporaryFolder('doctor')

  // The service user exists only on node 1.
  await shell(`cp /etc/passwd /run/passwd
    sed -i /^quorate:/d /run/passwd
    echo quorate:x:${serviceUid}:${serviceUid}::/:/bin/false >>/run/passwd
    mount --bind /run/passwd /etc/passwd
    mkdir -p /etc/corosync/uidgid.d
    printf 'uidgid {\\n  uid: quorate\\n}\\n' >/etc/corosync/uidgid.d/quorate`)

  await admitService(true)
})

test.after(() => cluster?.close())

async function admitService(isAdmitted: boolean): Promise<void> {
  await shell(
    `corosync-cmapctl ${isAdmitted ? '-s' : '-d'} uidgid.uid.${serviceUid} ${isAdmitted ? 'u8 1' : ''}`,
  )
}

interface Diagnosis {
  readonly ok: boolean
  readonly findings: readonly { check: string; result: string; message: string; hint: string | null }[]
}

interface DiagnoseOptions {
  readonly nodeid?: number

  /** A wrapper command that runs the CLI. */
  readonly through?: readonly string[]
}

/**
 * Runs `quorate doctor` and checks its exit code and hints. Returns a lookup from a check's name to its
 * finding, formatted as `RESULT: MESSAGE. FIX`.
 */
async function diagnose({
  nodeid = 1,
  through = ['env'],
}: DiagnoseOptions = {}): Promise<(check: string) => string> {
  const [command = '', ...args] = [...through, process.execPath, ...process.execArgv, program]

  const { code, stdout, stderr } = await cluster
    .node(nodeid)
    .exec(command, [...args, 'doctor', '--json', '--storage', join(storage, 'not/yet')])
  is(stderr.replace(/^Waiting for .*\n/, ''), '')

  const { ok, findings }: Diagnosis = JSON.parse(stdout)
  const hasFailed = findings.some(({ result }) => result === 'failed')
  equal([ok, code], [!hasFailed, hasFailed ? 1 : 0])
  for (const { result, hint } of findings) if (result === 'failed' || result === 'warning') is.not(hint, null)

  return (check) => {
    const found = findings.find((finding) => finding.check === check)
    return `${found?.result}: ${found?.message}. ${found?.hint}`
  }
}

/** Diagnoses until a finding matches. */
async function waitForFinding(check: string, expected: RegExp): Promise<void> {
  let found = ''

  await waitUntil(
    async () => {
      found = (await diagnose())(check)
      return expected.test(found)
    },
    () => found,
  )

  match(found, expected)
}

test('a healthy host passes without a service, and nothing is left behind', async () => {
  await waitForFinding('links', /^ok: .*\(2\)/)
  const listShm = (): string[] => readdirSync(cluster.node(1).path('/dev/shm'))

  const finding = await diagnose()

  for (const check of ['corosync', 'configuration', 'encryption', 'daemon', 'access', 'shm']) {
    match(finding(check), /^ok: /, `${check}: ${finding(check)}`)
  }
  match(finding('group-clock'), /^skipped: .*--url/)
  match(finding('disk'), /^(ok|warning): (A sync in .* ms|.* is in RAM)/)
  equal(readdirSync(storage), [])

  await waitUntil(() => listShm().length === 2)
})

test('a non-root user is told which checks were skipped', async () => {
  // The capability only lets this user read the sources, wherever they are.
  const capability = ['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search']
  const user = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups', ...capability]

  const finding = await diagnose({ through: [...user, 'env', 'TSX_DISABLE_CACHE=1'] })

  match(finding('daemon'), /^ok: /)
  for (const check of ['configuration', 'access', 'links']) {
    match(finding(check), /^skipped: .*as root$/)
  }
  match(finding('disk'), /^skipped: .*as root$|is in RAM/)
})

test('the access check fails if Corosync does not admit the service user', async () => {
  await admitService(false)
  match((await diagnose())('access'), /^failed: .*CS_ERR_ACCESS.*quorate cluster attach/)
  await admitService(true)
})

test('the service user needs no access before the host is set up', async () => {
  await admitService(false)
  await shell(`mv ${conf} ${conf}.away; mv ${key} ${key}.away`)

  const finding = await diagnose()

  await shell(`mv ${conf}.away ${conf}; mv ${key}.away ${key}`)
  await admitService(true)
  match(finding('access'), /^ok: .*does not admit.*yet/)
})

test('an error in corosync.conf and a missing or world-readable key are reported', async () => {
  const confPath = cluster.node(1).path(conf)
  const keyPath = cluster.node(1).path(key)
  const text = readFileSync(confPath, 'utf8')
  const secret = readFileSync(keyPath)

  writeFileSync(confPath, `${text}\ntotem {\n`)
  chmodSync(keyPath, 0o644)
  const finding = await diagnose()
  match(finding('configuration'), /^failed: .*closing brace/)
  match(finding('encryption'), /^failed: .*chmod/)

  rmSync(keyPath)
  match((await diagnose())('encryption'), /^failed: .*is missing/)

  writeFileSync(keyPath, secret, { mode: 0o400 })
  writeFileSync(confPath, text.replace(/crypto_cipher: \w+/, 'crypto_cipher: none'))
  match((await diagnose())('encryption'), /^warning: .*does not encrypt/)

  writeFileSync(confPath, text)
})

test('the clock is compared with that of a running service', async () => {
  const options = { note: () => {}, onCrash: () => {} }
  const services = cluster.nodes.map(
    (node) => new ServiceProcess(node, { ...options, storage: temporaryFolder('doctor-storage') }),
  )

  try {
    await waitForFinding('group-clock', /^ok: /)

    // Sets the CLI's clock ten minutes ahead.
    const ahead = 'data:text/javascript,{const{now}=Date;Date.now=()=>now()+6e5}'
    const finding = await diagnose({ through: ['env', `NODE_OPTIONS=--import=${ahead}`] })
    match(finding('group-clock'), /^failed: The clock is [\d.hms ]+ ahead of that of node 1.*NTP/)
  } finally {
    await Promise.all(services.map((service) => service.kill('SIGKILL')))
  }
})

test('a blocked direct channel is a warning, and the services stay ready', async () => {
  await cluster.impair({ traffic: 'direct', from: [3], lossRatio: 1 })
  const options = { note: () => {}, onCrash: () => {} }
  const services = cluster.nodes.map(
    (node) => new ServiceProcess(node, { ...options, storage: temporaryFolder('doctor-storage') }),
  )

  try {
    await waitForFinding('direct', /^warning: .*reach node 3, .*5405/)
    for (const service of services) is(await service.isReady(), true)

    await shell('ss -Hltn | grep -F 10.0.0.1:5405')
    await cluster.unimpair([3], 'direct')
    await waitForFinding('direct', /^ok: /)
  } finally {
    await Promise.all(services.map((service) => service.kill('SIGKILL')))
  }
})

test('a broken link is reported by name', async () => {
  await cluster.partition([[1, 2], [3]])
  await waitForFinding('links', /^failed: Not connected: link 0 to node 3\. .*5405/)
  await cluster.heal()
})

test('a hung daemon is reported, and does not hang the command', async () => {
  await cluster.node(1).daemon.kill('SIGSTOP')
  const finding = await diagnose()

  match(finding('daemon'), /^failed: .*has not responded/)
  match(finding('links'), /^skipped: /)
})

test('a killed daemon is reported, and the fix deletes its leftover files', async () => {
  await cluster.node(1).daemon.kill('SIGKILL')
  const finding = await diagnose()
  match(finding('daemon'), /^failed: Corosync does not run.*systemctl start corosync/)
  match(finding('shm'), /^warning: .*leftover/)

  await shell(/rm -r .*/.exec(finding('shm'))?.[0] ?? 'false')
  equal(readdirSync(cluster.node(1).path('/dev/shm')), [])
})

test('a /dev/shm that is too small is reported', async () => {
  await shell('mount -t tmpfs -o size=16m tmpfs /dev/shm')
  match((await diagnose())('shm'), /^failed: .*too little.*remount/)
})

test('Corosync need not be running before the host is set up', async () => {
  await cluster.node(2).daemon.stop()
  await shell(`rm ${conf} ${key}`, 2)
  const finding = await diagnose({ nodeid: 2 })

  match(finding('configuration'), /^warning: .*quorate cluster init/)
  match(finding('daemon'), /^ok: .*not run yet/)
})

test.run()
