// Tests each Corosync library against a daemon run by another user. test/security/local-attacks.all.test.ts
// runs such attacks against the Debian package.

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as ffi from '@quorate/corosync-ffi'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { missingPackages } from '../../scripts/install-packages.ts'
import { clusterTest, needsRoot } from '../support/cluster-test.ts'
import { buildImpostor, copyCorosync, impostorUid, runImpostor } from '../support/impostor.ts'
import { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest(
  'an impostor of Corosync',
  missingPackages(['build-essential']).length === 0
    ? needsRoot
    : 'It needs the Debian package build-essential',
)

/** The services of all exported libraries, so that a new library cannot be forgotten. */
const services = Object.values(ffi).flatMap((exported) =>
  exported instanceof ffi.Library ? (/^lib(\w+)/.exec(`${exported.table.soname}`)?.[1] ?? []) : [],
)

interface Attempt {
  readonly code: string
  readonly message: string
  readonly calls: readonly string[]
  readonly leaked: number
}

const folder = temporaryFolder('impostor')
let corosync: string
let cluster: CorosyncCluster
let remote: Remote<never>

test.before(async () => {
  ok(services.length >= 4)

  for (const [name, content] of Object.entries(await buildImpostor())) {
    writeFileSync(join(folder, name), content)
  }
  corosync = copyCorosync(folder)

  cluster = await CorosyncCluster.start({ nodes: 1, daemons: [] })
  remote = await Remote.start(cluster.node(1), 'handles')
})

test.after(() => cluster?.close())

function startImpostor() {
  const child = cluster.node(1).spawn('sh', ['-ec', runImpostor(folder, corosync)], { stdio: 'ignore' })
  const exited = once(child, 'exit')

  return {
    /** Text that the error must contain. */
    identity: `(uid ${impostorUid}, pid ${child.pid})`,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exited
    },
  }
}

const open = (service: string): Promise<Attempt> => remote.call('open', service)

test('no library connects to an unbound socket name, which an impostor could claim at any moment', async () => {
  for (const service of services) {
    const { code, calls } = await open(service)
    equal([code, calls], ['CS_ERR_LIBRARY', []], service)
  }
})

test("no library connects to another user's daemon, but that user may", async () => {
  await using impostor = startImpostor()
  await waitUntil(async () => (await cluster.node(1).exec('corosync-quorumtool', ['-s'])).code === 0)

  for (const service of services) {
    const { code, message, calls } = await open(service)
    equal([code, calls], ['CS_ERR_SECURITY', []], service)
    match(message, impostor.identity)
  }

  await remote.call('become', impostorUid)
  for (const service of services) is((await open(service)).code, 'ok', service)

  await remote.call('become', 0)
})

test('a handle is not used if an impostor has taken the socket after the probe', async () => {
  for (const service of services) {
    await remote.call('loseRace', service)
    await using impostor = startImpostor()
    const { code, message, calls, leaked } = await open(service)

    // `leaked` is the change in open descriptors. It is -1 because the remote process closed its listener.
    equal([code, calls.length > 0, leaked], ['CS_ERR_SECURITY', true, -1], `${service}: ${message}`)
    ok(calls.every((name) => name.includes('_initialize')))
    match(message, impostor.identity)
  }
})

test.run()
