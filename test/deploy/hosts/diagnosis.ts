// `status`, `doctor`, `recover` and the journal name the real cause.

import { is, match, not, ok } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import { cluster, freshCluster, healthOf, host, hostSuite, untilReady } from './set-up.ts'

const test = hostSuite('diagnosis')

test.before(freshCluster)

test('`doctor` and `status` report that the service is stopped, or why it keeps failing', async () => {
  const diagnose = async (cause: RegExp): Promise<boolean> => {
    const [doctor, status] = await Promise.all([
      host(2).exec('quorate doctor'),
      host(2).exec('quorate status'),
    ])
    return doctor.code === 1 && cause.test(doctor.stdout) && cause.test(status.stderr)
  }

  await host(2).run('systemctl stop quorate')
  ok(await diagnose(/service is stopped/))

  await host(2).run(
    'echo QUORATE_TLS_CERT=/nowhere >>/etc/default/quorate; systemctl start --no-block quorate',
  )
  await waitUntil(() => diagnose(/keeps failing on this host: --tls-cert and --tls-key/), 'the cause')

  await host(2).run("sed -i '$d' /etc/default/quorate; systemctl restart quorate")
  await untilReady()
  await host(2).run('quorate doctor')
})

test('an isolated node shows the others as unknown, and `recover` stops because they have a majority', async () => {
  await host(1).run('quorate token create watcher --role reader >watcher.token; quorate tls ca >ca.pem')

  // Only Corosync is cut off, as by a wrong firewall rule.
  const blackholeRule = (verb: string) =>
    cluster.node(1).exec('ip', ['rule', verb, 'ipproto', 'udp', 'blackhole'], { cwd: '/' })
  is((await blackholeRule('add')).stderr, '')

  await waitUntil(
    async () => (await healthOf(1)) === 'no-quorum' && (await healthOf(2)) === 'ok',
    'an isolated node',
  )
  match((await host(1).exec('quorate status')).stdout, /^2 +unknown/m)

  const urls = [1, 2, 3].map((id) => `--url https://10.0.0.${id}:8090`).join(' ')
  const { stdout } = await host(1).exec(`quorate status ${urls} --ca ca.pem --token-file watcher.token`)
  match(stdout, /^2 +ready/m)
  not.match(stdout, 'recover')

  const recover = 'quorate recover --yes'
  match((await host(1).exec(recover)).stderr, /is part of a majority/)

  // After a restart, the node has no reports with its peers' URLs.
  await host(1).run('systemctl kill --signal=KILL quorate')
  await waitUntil(
    async () => /is part of a majority/.test((await host(1).exec(recover)).stderr),
    'the same refusal',
  )

  await blackholeRule('del')
  await untilReady()
})

test('the journal has readable warnings with their priority, and JSON on request', async () => {
  const warnings = (): Promise<string> =>
    host(1).run('journalctl --unit=quorate --identifier=quorate --priority=warning --output=cat')

  match(await warnings(), /^Nothing can be committed here/m)
  not.match(await warnings(), /^\{|Audit/m)

  // The stray file in the data directory provokes a warning, which has level 40 in the JSON log.
  await host(1).run(
    'echo QUORATE_LOG_FORMAT=json >>/etc/default/quorate; touch /var/lib/quorate/notes; systemctl restart quorate',
  )
  match(await warnings(), /^\{"level":40,.*'notes'/m)

  await untilReady()
})

test.run()
