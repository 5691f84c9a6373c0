// Follows "On a cluster" in docs/services/application.md: the Hono example runs in the guide's unit. The hosts
// lack Quorate's package, and their Corosync has its default timeouts.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { is, ok } from 'uvu/assert'
import { buildFromSources } from '../../support/deploy/build.ts'
import { root } from '../../support/workspace.ts'
import { untilOutput } from './notes.ts'
import { bootFresh, caseOf, host, hostSuite, hosts, runBlocks, runCase } from './set-up.ts'

const test = hostSuite('application')

const ids = [1, 2, 3]
const corosyncConf = `
totem {
  version: 2
  cluster_name: demo
  seqno_unchanged_const: 1
}
quorum {
  provider: corosync_votequorum
}
nodelist {
${ids.map((id) => `  node {\n    nodeid: ${id}\n    ring0_addr: 10.0.0.${id}\n  }`).join('\n')}
}
`

let lastToken = 0

/** Waits until the application has held its lock on each host. A lost state would lower the fencing token. */
async function acquireLockOn(...hostIds: number[]): Promise<void> {
  for (const id of hostIds) {
    const response = await untilOutput(id, 'curl -sS -XPOST http://127.0.0.1:3000/report', /fencingToken/)
    const { fencingToken } = JSON.parse(response)

    ok(fencingToken > lastToken, `${fencingToken} after ${lastToken}`)
    lastToken = fencingToken
  }
}

test('the application runs as its own user, next to a sandboxed Corosync', async () => {
  await bootFresh(ids)
  const bundle = await buildFromSources(join(root, 'examples/hono/main.ts'), 'shop')

  for (const target of hosts) {
    target.write('/usr/bin/node', readFileSync(process.execPath))
    target.write('/opt/shop/main.js', bundle)
    target.write('/opt/shop/package.json', '{ "type": "module" }')
    await target.run(`chmod +x /usr/bin/node; apt install corosync libatomic1
      useradd --system shop; groupadd --system quorate-corosync`)
    target.write('/etc/corosync/corosync.conf', corosyncConf)
    target.write('/etc/corosync/uidgid.d/shop', 'uidgid {\n  uid: shop\n}\n')
    target.write(
      '/etc/quorate/corosync-sandbox.conf',
      readFileSync(join(root, 'debian/corosync-sandbox.conf')),
    )
  }

  // The other block restarts Corosync with pcs.
  await runBlocks(caseOf('sandbox').slice(0, 1))
  for (const target of hosts) await target.run('systemctl restart corosync')

  await runCase('application')
  for (const target of hosts) await target.run('systemctl enable --now shop')
  await acquireLockOn(1, 2, 3)
})

test('the application survives a restart of Corosync', async () => {
  const readPid = (): Promise<string> => host(1).run('systemctl show --property=MainPID shop')
  const before = await readPid()

  await host(1).run('systemctl restart corosync')
  await acquireLockOn(1, 2, 3)

  is(await readPid(), before)
})

test('starting the application does not start a Corosync that the operator stopped', async () => {
  await host(1).run('systemctl stop shop; systemctl stop corosync; systemctl start shop')
  is((await host(1).exec('systemctl is-active corosync')).stdout, 'inactive\n')

  await acquireLockOn(2, 3)

  // By default, systemd gives up after five quick starts.
  await untilOutput(1, 'systemctl show --value --property=NRestarts shop', /^([6-9]|\d\d+)$/m)
  await host(1).run('systemctl start corosync')
  await acquireLockOn(1)
})

test('the application stops cleanly on all hosts, and starts at boot with its data', async () => {
  for (const target of hosts) {
    is(await target.run('systemctl stop shop; systemctl show --property=Result shop'), 'Result=success\n')
  }

  for (const target of hosts) await target.run('systemctl stop corosync; systemctl start multi-user.target')
  await acquireLockOn(1, 2, 3)
})

test('the application keeps working after a host dies', async () => {
  await host(1).powerOff()
  await acquireLockOn(2, 3)
})

test.run()
