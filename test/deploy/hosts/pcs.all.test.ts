// The package on a cluster that pcs set up. Such a cluster does not start at boot, unless its operator asks
// for that.

import { equal, is, match } from 'uvu/assert'
import { attachCommand, bootPcsCluster, greeting, host, hostSuite, hosts, untilReady } from './set-up.ts'

const test = hostSuite('pcs')

const onBoth = (commands: string): Promise<string[]> =>
  Promise.all(hosts.map((target) => target.run(commands)))

const readStates = async (): Promise<string> =>
  (await host(1).exec('systemctl is-active corosync pacemaker quorate')).stdout.trim().replaceAll('\n', ' ')

/** Starts all units that a boot would start. */
const simulateBoot = (): Promise<unknown> => onBoth('systemctl start multi-user.target')

test('pcs sets up a two-host cluster', bootPcsCluster)

test('neither installing the package nor a boot starts Corosync', async () => {
  await onBoth(`apt install ./quorate_0.3.0_amd64.deb; ${attachCommand}`)
  await simulateBoot()

  is(await readStates(), 'inactive inactive inactive')
  match((await host(1).exec('quorate status')).stderr, /Corosync is stopped/)
})

test('the package installs every documentation page that its messages mention', async () => {
  const pages = await host(1).run("grep -rhoE 'docs/[a-z]+/[a-z-]+[.]md' /usr/lib/quorate/dist | sort -u")
  match(pages, 'docs/operate/two-hosts.md')

  await host(1).run(`cd /usr/share/doc/quorate; ls ${pages.replaceAll('\n', ' ')}`)
})

test('`pcs cluster start` also starts the service, whose upgrade and stop leave Corosync and Pacemaker running', async () => {
  await host(1).run('pcs cluster start --all')
  await untilReady()
  const readPids = (): Promise<string[]> => onBoth('systemctl show --property=MainPID corosync pacemaker')
  const before = await readPids()

  await host(1).run(
    'quorate kv put app/greeting hello; apt install ./quorate_0.4.0_amd64.deb; systemctl stop quorate',
  )

  equal(await readPids(), before)

  await host(1).run('systemctl start quorate')
})

test('after `pcs cluster stop`, a restart of the service does not start Corosync', async () => {
  await host(1).run('pcs cluster stop --all')
  await host(1).exec('systemctl restart quorate')
  match(await readStates(), /^inactive inactive /)

  await host(1).run('pcs cluster start --all')
  await untilReady()
  is(await greeting(2), 'hello')
})

test.run()
