// Routine maintenance does not interrupt running work.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Status } from '@quorate/client'
import { equal, is, match, not } from 'uvu/assert'
import { home } from '../../support/deploy/host.ts'
import { waitUntil } from '../../support/wait-until.ts'
import {
  countProcesses,
  freshCluster,
  host,
  hostSuite,
  invite,
  listRuns,
  pidOf,
  runJob,
  startJob,
  untilLeft,
  untilReady,
} from './set-up.ts'

const test = hostSuite('maintenance')

test.before(freshCluster)

const exists = async (id: number, path: string): Promise<boolean> =>
  (await host(id).exec(`test -e ${path}`)).code === 0

/** A command that runs until the file `done` exists. */
const untilDone = "sh -c 'env >started; until [ -e done ]; do sleep 0.2; done'"

test("root's long-running commands continue while the local service is stopped", async () => {
  await host(1).run('quorate kv put conf/size 1')
  const locked = host(1).exec(`quorate lock run big -- ${untilDone}`)
  const watchers = host(1).exec(`
    quorate kv follow conf/ --to conf & quorate kv watch conf/ >keys & quorate lock watch small >locks &
    quorate lock elect boss a >leader & quorate events --follow >events &
    ${untilDone.replace('env >started; ', '')}; kill $(jobs -p)`)

  // Each of the six commands gets a delegated token for the other nodes.
  await waitUntil(
    async () => (await host(2).run('quorate token ls')).match(/^operator\./gm)?.length === 6,
    'six delegations',
  )
  await waitUntil(() => exists(1, 'started'), 'the command')
  match(await host(2).run('quorate token ls'), /^operator\.\w+ .*client .*big/m)
  // The file holds the command's environment, which must not contain a token.
  not.match(await host(1).run('cat started'), /quorate_[0-9a-f]{40}/)

  await host(1).run('systemctl stop quorate')
  const { leaseMs }: Status = JSON.parse((await host(2).exec('quorate status --json')).stdout)
  // Wait long enough for the locks to expire unless they are renewed through another node.
  await sleep(leaseMs + 2_000)

  await host(2).run('quorate kv put conf/size 2; quorate lock run small -- sleep 2')
  const grepChanges =
    'grep -qx 2 conf/size && grep -q "size.*2" keys && grep -q small locks && grep -qi "node 1" events'
  await waitUntil(async () => (await host(1).exec(grepChanges)).code === 0, 'the changes')
  match(await host(2).run('quorate lock ls'), /big: held.*boss: held/s)

  await host(1).run('touch done')
  equal([(await locked).code, (await watchers).code], [0, 0], (await locked).stderr)

  await waitUntil(
    async () => !(await host(2).run('quorate token ls')).includes('operator.'),
    'revoked delegations',
  )
  await host(1).run('rm started done; systemctl start quorate')
})

test('commands read their token file again when the old token is revoked', async () => {
  const create =
    'quorate token create rotated --role client --json | sed \'s/.*"token":"\\([^"]*\\).*/\\1/\' >rotated.token'
  await host(1).run(`${create}; quorate tls ca >ca.pem`)
  const [, id] = /"id":"(\w+)"/.exec(await host(1).run('quorate token ls --json')) ?? []

  const connection = '--url https://10.0.0.2:8090 --ca ca.pem --token-file rotated.token'
  const locked = host(1).exec(`quorate kv follow conf/ --to copy ${connection} &
    quorate lock run big ${connection} -- ${untilDone}; kill $!`)
  await waitUntil(async () => (await exists(1, 'started')) && exists(1, 'copy/size'), 'the commands')

  await host(1).run(`${create}; quorate token revoke rotated --id ${id}; quorate kv put conf/size 3`)
  await sleep(JSON.parse(await host(1).run('quorate status --json')).leaseMs + 2_000)

  is(await host(1).run('cat copy/size; touch done'), '3')
  is((await locked).code, 0, (await locked).stderr)

  await host(1).run('rm started done')
})

test('a job can drain its own node and reinstall the package, which restarts the service afterwards', async () => {
  await host(2).run('echo root >>/etc/quorate/job-users')
  await waitUntil(async () => (await runJob('true', { user: 'root' }))[0] === 0, 'the user root')
  const before = await pidOf(2)

  const command = `quorate node drain && apt-get install --reinstall ${home}/quorate_0.3.0_amd64.deb && quorate node resume`
  const [code, output] = await runJob(command, { user: 'root', whenLost: 'fail' })

  is(code, 0, output)
  match(await host(2).run('dpkg-query --status quorate'), /^Status: install ok installed$/m)

  // systemd reports pid 0 while the service is not running.
  await waitUntil(async () => !['0', before].includes(await pidOf(2)), 'a restart')
  await untilReady()
})

test('`cluster remove` waits for a job beyond the drain timeout, and kills it only with --kill-jobs', async () => {
  await host(3).run('echo QUORATE_DRAIN_TIMEOUT=1 >>/etc/default/quorate; systemctl restart quorate')
  await untilReady()
  await startJob('long', 'c', 'sleep 15')

  const { code, stderr } = await host(1).exec('quorate cluster remove c')
  is(code, 0, stderr)
  match(stderr, /node 3 to finish run \d+ of long/)
  equal(await listRuns('long'), ['succeeded', 'succeeded', 'succeeded'])

  await untilLeft(3)
  await host(3).run(await invite(1))
  await untilReady()
  await startJob('endless', 'c', 'sleep 7003')

  await host(1).run('quorate cluster remove c --kill-jobs')
  is(await countProcesses('sleep', '7003'), 0)

  await untilLeft(3)
  await host(1).run('quorate job delete endless; quorate job delete long; quorate job delete probe')
  await host(3).run(await invite(1))
  await untilReady()
})

test.run()
