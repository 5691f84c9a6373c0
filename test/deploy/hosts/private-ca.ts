// Certificates from the operator's own CA. Everything that asks other nodes either works, or says that it
// does not.

import { is, match, not } from 'uvu/assert'
import { home } from '../../support/deploy/host.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { cluster, freshCluster, healthOf, host, hostSuite, hosts, untilReady } from './set-up.ts'

const test = hostSuite('private CA')

test.before(freshCluster)

const request = 'openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -days 365'
const lockRun = (): Promise<string> => host(1).run('quorate lock run db -- true 2>&1')
const doctor = async (): Promise<string> => (await host(1).exec('quorate doctor')).stdout

/** Cuts off the Corosync of host 1, and returns the error of `force` there. */
async function forceAlone(): Promise<string> {
  const { voters } = JSON.parse((await host(1).exec('quorate status --json')).stdout)
  const rule = (verb: string) =>
    cluster.node(1).exec('ip', ['rule', verb, 'ipproto', 'udp', 'blackhole'], { cwd: '/' })

  await rule('add')
  await waitUntil(async () => `${await healthOf(1)} ${await healthOf(2)}` === 'no-quorum ok', 'a partition')
  const { code, stderr } = await host(1).exec(`quorate force --missing ${voters.nodeids.slice(1)} --voters 1`)
  await rule('del')

  is(code, 1)

  await untilReady()
  return stderr
}

test('if the hosts do not trust the CA, `force` stops, and `lock run`, `doctor` and `cluster refresh` say so', async () => {
  const ca = await host(1).run(`${request} -subj /CN=company -keyout -`)

  for (const [place, each] of hosts.entries()) {
    each.write(`${home}/company.pem`, ca)
    await each.run(`${request} -subj /CN=node -CA company.pem -addext subjectAltName=IP:10.0.0.${place + 1} \\
        -keyout /etc/quorate/key.pem -out /etc/quorate/cert.pem
      chmod g+r /etc/quorate/key.pem
      printf 'QUORATE_TLS_CERT=/etc/quorate/cert.pem\\nQUORATE_TLS_KEY=/etc/quorate/key.pem\\n' >>/etc/default/quorate
      systemctl restart quorate`)
  }

  await untilReady()

  match(await forceAlone(), /cannot be verified.*certificate/)
  match(await lockRun(), /cannot fail over.*certificate/)
  match(await doctor(), /^warning +peers .*certificate/m)
  match((await host(1).exec('quorate cluster refresh')).stderr, /certificate/)
})

test('once a host trusts the CA, all of them work without a restart', async () => {
  await host(1).run(
    'openssl x509 -in company.pem -out /usr/local/share/ca-certificates/company.crt; update-ca-certificates',
  )

  match(await forceAlone(), /is part of a majority/)
  not.match(await lockRun(), /fail over/)
  match(await doctor(), /^ok +peers /m)
  match(await host(1).run('quorate cluster refresh'), /: 3$/m)
})

test("the hosts return to the group's CA", async () => {
  for (const each of hosts) {
    await each.run('sed -i /^QUORATE_TLS_/d /etc/default/quorate; systemctl restart quorate')
  }

  await untilReady()

  // A node certifies itself once its replica has the group's CA. So its port opens a moment after it is
  // ready.
  await waitUntil(async () => /^ok +peers /m.test(await doctor()), doctor)
})

test.run()
