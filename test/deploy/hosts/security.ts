// Checks what local users, jobs and clients can reach. Continues with the hosts of install.ts.

import { is, match, not } from 'uvu/assert'
import { attackService, runAsAttackers } from './attacks.ts'
import { host, hostSuite, hosts, untilSecure } from './set-up.ts'

const test = hostSuite('security')

const servicePid = '$(systemctl show --property=MainPID --value quorate)'

/** Harmless commands that succeed for root. */
const attacks = {
  'corosync-key': 'cat /etc/corosync/authkey',
  'read-storage': 'ls /var/lib/quorate',
  'write-storage': 'ln -s /etc /var/lib/quorate/link && rm /var/lib/quorate/link',
  'operator-socket': 'curl -f --unix-socket /run/quorate/operator http://o/queries/admin/status',
  'privileged-socket': `perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("/run/quorate-privileged") or die'`,
  'editor-socket': `perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new("/run/quorate-nodelist") or die'`,
  invitations: 'ls /var/lib/quorate-join',
  'peer-token': 'cat /var/cache/quorate/peers.json',
  'list-of-users': 'touch /etc/quorate/job-users',
  'corosync-settings': '/usr/sbin/corosync-cmapctl -s attack.key u8 1',
  'corosync-group': '/usr/sbin/corosync-cpgtool',
  'signal-service': `kill -0 ${servicePid}`,
  'environment-of-service': `cat /proc/${servicePid}/environ`,
  'signal-parent': 'kill -0 $PPID',
}

test('a default job and `nobody` reach neither Corosync nor the keys, storage and sockets of the service', async () => {
  const script = Object.entries(attacks)
    .map(([name, command]) => `if (${command}) >/dev/null 2>&1; then echo ${name}; fi`)
    .join('\n')

  // Each attack must succeed for root. Otherwise its failure for other users would prove nothing.
  host(1).write('/usr/local/bin/attack', `${script}\nid -un`)
  is(await host(1).run('sh /usr/local/bin/attack; true'), `${Object.keys(attacks).join('\n')}\nroot\n`)

  await runAsAttackers(script)
})

test('with TLS, a default job and `nobody` get nothing either', async () => {
  await attackService('https://10.0.0.2:8090')
  match(await host(1).run('curl -s http://10.0.0.2:8090/healthz'), /"tls-needed".*https:/)
})

test('a client verifies the CA as `tls enable` advises, and uses a certificate until it is revoked', async () => {
  const advice = (await host(1).run('quorate tls enable')).split('\n').filter((line) => line.startsWith('  '))
  is(await host(2).run(advice.join('\n')), 'ca.pem: OK\n')

  await host(1).run('quorate tls client shop --role reader')
  for (const id of [1, 2, 3]) await untilSecure(id, '--cert shop.crt --key shop.key')
  const getWithCertificate =
    'quorate kv get app/greeting --url https://10.0.0.2:8090 --ca ca.pem --cert shop.crt --key shop.key'
  is(await host(1).run(getWithCertificate), 'hello')

  await host(1).run('quorate token revoke shop')
  match((await host(1).exec(getWithCertificate)).stderr, /revoked/)
  match(await host(1).run('quorate members'), /(^\d .* https:\/\/10\.0\.0\.\d:8090\n){3}/m)
  for (const target of hosts) not.match(await target.run('journalctl --unit=quorate'), /PRIVATE KEY/)
})

test.run()
