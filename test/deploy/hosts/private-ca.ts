// Certificates from the operator's own CA. Every command that contacts other nodes either works or reports
// the problem.

import { is, match, not } from 'uvu/assert'
import { home } from '../../support/deploy/host.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { cluster, freshCluster, healthOf, host, hostSuite, hosts, untilReady } from './set-up.ts'

const test = hostSuite('private CA')

test.before(freshCluster)

const createCertificate = 'openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 365'
const lockRun = (): Promise<string> => host(1).run('quorate lock run db -- true 2>&1')
const doctor = async (): Promise<string> => (await host(1).exec('quorate doctor')).stdout

/** Cuts off host 1's Corosync, and returns the error of `recover` there. */
async function recoverAlone(): Promise<string> {
  const blackholeRule = (verb: string) =>
    cluster.node(1).exec('ip', ['rule', verb, 'ipproto', 'udp', 'blackhole'], { cwd: '/' })

  await blackholeRule('add')
  await waitUntil(async () => `${await healthOf(1)} ${await healthOf(2)}` === 'no-quorum ok', 'a partition')
  const { code, stderr } = await host(1).exec('quorate recover --yes')
  await blackholeRule('del')

  is(code, 1)

  await untilReady()
  return stderr
}

test('if the hosts do not trust the CA, `recover` stops, and `lock run`, `doctor` and `cluster refresh` say so', async () => {
  const ca = await host(1).run(`${createCertificate} -subj /CN=company -keyout -`)

  for (const [index, target] of hosts.entries()) {
    target.write(`${home}/company.pem`, ca)
    await target.run(`${createCertificate} -subj /CN=node -CA company.pem -addext subjectAltName=IP:10.0.0.${index + 1} \\
        -keyout /etc/quorate/key.pem -out /etc/quorate/cert.pem
      chmod g+r /etc/quorate/key.pem
      printf 'QUORATE_TLS_CERT=/etc/quorate/cert.pem\\nQUORATE_TLS_KEY=/etc/quorate/key.pem\\n' >>/etc/default/quorate
      systemctl restart quorate`)
  }

  await untilReady()

  match(await recoverAlone(), /cannot be verified.*certificate/)
  match(await lockRun(), /cannot fail over.*certificate/)
  match(await doctor(), /^warning +peers .*certificate/m)
  match((await host(1).exec('quorate cluster refresh')).stderr, /certificate/)
})

test('once a host trusts the CA, these commands work without a restart', async () => {
  await host(1).run(
    'openssl x509 -in company.pem -out /usr/local/share/ca-certificates/company.crt; update-ca-certificates',
  )

  match(await recoverAlone(), /is part of a majority/)
  not.match(await lockRun(), /fail over/)
  match(await doctor(), /^ok +peers /m)
  match(await host(1).run('quorate cluster refresh'), /: 3$/m)
})

test("the hosts return to the group's CA", async () => {
  for (const target of hosts) {
    await target.run('sed -i /^QUORATE_TLS_/d /etc/default/quorate; systemctl restart quorate')
  }

  await untilReady()

  // A node issues its certificate once it has the group's CA, so its port opens just after it is ready.
  await waitUntil(async () => /^ok +peers /m.test(await doctor()), doctor)
})

test.run()
