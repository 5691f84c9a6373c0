// On a real daemon, a voter starts only with storage or an explicit choice of memory, whichever way it is opened.

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { CorosyncCluster } from '@quorate/testkit'
import { is, match } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { program } from '../support/service-process.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const test = clusterTest('choice of storage')

const serveArgs = [...process.execArgv, program, 'serve', '--insecure']

let cluster: CorosyncCluster
test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 1 })
})
test.after(() => cluster?.close())

test('openReplica, openNode and startNode name the option inMemory, and accept it', async () => {
  const remote = await Remote.start(cluster.node(1), 'storage-choice')

  for (const name of ['openReplica', 'openNode', 'startNode']) {
    match(await remote.call<string>('open', name, {}), /storage.*inMemory: true/)
    is(await remote.call('open', name, { inMemory: true }), 'opened')
  }
  match(await remote.call<string>('open', 'startNode', { storage: '' }), /storage.*inMemory: true/)

  await remote.kill()
})

test('serve names its flags, also if QUORATE_STORAGE is empty', async () => {
  const env = { ...process.env, QUORATE_STORAGE: '', QUORATE_IN_MEMORY: 'false' }

  const { code, stderr } = await cluster
    .node(1)
    .exec(process.execPath, serveArgs, { env, timeoutMs: hangLimitMs })

  match(stderr, /--storage DIR.*--in-memory/)
  is(code, 1)
})

test('serve starts with --in-memory', async () => {
  const child = cluster.node(1).spawn(process.execPath, [...serveArgs, '--in-memory'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exit = once(child, 'exit')

  let isListening = false
  for await (const line of createInterface(child.stdout as Readable)) {
    isListening = line.includes('listens on')
    if (isListening) break
  }
  child.kill('SIGKILL')
  await exit

  is(isListening, true)
})

test.run()
