// Attacks on the service by local users and jobs.

import { equal, is } from 'uvu/assert'
import { host, pidOf, putJob, runJob } from './set-up.ts'

const asNobody = 'setpriv --reuid=nobody --regid=nogroup --clear-groups'

/**
 * Runs a script as `nobody` on host 1, and as a default job on all hosts. The script prints the name of each
 * attack that succeeds, which fails the test.
 */
export async function runAsAttackers(script: string): Promise<void> {
  host(1).write('/usr/local/bin/attack', `${script}\nid -un`)
  is(await host(1).run(`${asNobody} sh /usr/local/bin/attack; true`), 'nobody\n')

  const [code, output] = await runJob(`${script}\nid -un`, { nodes: 'every' })
  // The script ends with `id -un`, so only the user's name may appear, once per host.
  equal([code, output.match(/^[a-z-]+$/gm)], [0, ['quorate-job', 'quorate-job', 'quorate-job']], output)
}

/** Requests that the service must deny without a token. */
const requests = {
  'read-job': 'quorate job show victim',
  'list-jobs': 'curl -X POST $QUORATE_URL/queries/jobs/list',
  'replace-job': 'quorate job add victim --replace -- id',
  'delete-job': 'quorate job delete victim',
  'read-key': 'quorate kv get victim',
  'delete-key': 'quorate kv delete victim',
  'take-lock': 'quorate lock run victim -- true',
  log: 'curl -X POST $QUORATE_URL/queries/admin/log',
  backup: 'curl $QUORATE_URL/backup',
  'remove-host': 'quorate cluster remove 3',
  'create-token': 'quorate token create attacker --role operator',
  'link-to-page': 'quorate page',
  'enable-tls': 'quorate tls enable',
  'disable-tls': 'quorate tls disable',
  'create-certificate': 'quorate tls client attacker --role operator',
}

/** Opens 80 connections that each send 64 kB of requests and read nothing, and 200 that stay silent. */
const flood = `perl -MIO::Socket::INET -e '
  @all = map { IO::Socket::INET->new("127.0.0.1:8090") or die } 1..280;
  $_->send("GET /openapi.json HTTP/1.1\\r\\nhost: localhost\\r\\n\\r\\n" x 1400) for @all[0..79];
  system "curl -sf -o /dev/null http://127.0.0.1:8090/healthz" and die'`

/** Tries to read and change root's data, and to exhaust the nodes. */
export async function attackService(url: string): Promise<void> {
  await putJob('victim', { command: 'true', env: { PASSWORD: 'hunter2' } })
  await host(1).run('quorate kv put victim hunter2')

  const readAll = (): Promise<string[]> =>
    Promise.all([
      host(1).run('quorate job show victim --json; quorate kv get victim; quorate token ls --json'),
      ...[1, 2, 3].map(pidOf),
    ])
  const before = await readAll()

  const script = [
    `cd "$(mktemp -d)"; export QUORATE_URL=${url}`,
    'if quorate tls ca --url http://127.0.0.1:8090 >ca.pem 2>&1; then export QUORATE_CA=ca.pem CURL_CA_BUNDLE=ca.pem; fi',
    ...Object.entries(requests).map(
      ([name, command]) =>
        `${command} >answer 2>&1; grep -q 'needs an access token' answer || { echo ${name}; cat answer; }`,
    ),
    'curl -sf $QUORATE_URL/metrics >metrics && ! grep -q victim metrics || echo metrics',
    'rm -r "$PWD"; cd /',
  ]

  await runAsAttackers(script.join('\n'))
  await runAsAttackers(`${flood} || echo flood`)

  equal(await readAll(), before)

  await host(1).run('quorate job delete victim; quorate kv delete victim')
}
