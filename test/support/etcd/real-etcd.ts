// A real etcd of one node, and the definitions of its protocol.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { listen } from '@quorate/server/internal'
import protobuf, { type Root } from 'protobufjs'
import { peers } from '../peers.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { waitUntil } from '../wait-until.ts'

const files = [
  'api/mvccpb/kv.proto',
  'api/authpb/auth.proto',
  'api/etcdserverpb/rpc.proto',
  'server/etcdserver/api/v3lock/v3lockpb/v3lock.proto',
  'server/etcdserver/api/v3election/v3electionpb/v3election.proto',
]

export function readEtcdDefinitions(): Root {
  const root = new protobuf.Root()
  for (const file of files) {
    protobuf.parse(readFileSync(`${peers.etcdSources}/${file}`, 'utf8'), root, { keepCase: true })
  }
  return root
}

export const formatFlags = (options: object): string[] =>
  Object.entries(options).map(([name, value]) => `--${name}=${value}`)

async function findFreeUrl(): Promise<string> {
  const server = createServer()
  const port = await listen(server, 0)
  await new Promise((resolve) => server.close(resolve))
  return `http://127.0.0.1:${port}`
}

/**
 * @param tls further options, with which etcd also listens at `secureUrl`
 * @param from a snapshot to restore, and the revisions to add to it
 */
export async function startEtcd(
  tls?: Readonly<Record<string, string>>,
  from?: { readonly snapshot: string; readonly bump: number },
): Promise<{ readonly url: string; readonly secureUrl: string } & AsyncDisposable> {
  const [url, peer] = [await findFreeUrl(), await findFreeUrl()]
  const secureUrl = (await findFreeUrl()).replace('http', 'https')
  const member = {
    'data-dir': `${temporaryFolder('etcd')}/data`,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `default=${peer}`,
  }
  if (from !== undefined) {
    const restore = formatFlags({ ...member, 'bump-revision': from.bump, 'mark-compacted': from.bump > 0 })
    execFileSync(peers.etcdutl, ['snapshot', 'restore', from.snapshot, ...restore], { stdio: 'pipe' })
  }
  const options = {
    ...member,
    'listen-client-urls': tls ? `${url},${secureUrl}` : url,
    'advertise-client-urls': url,
    'listen-peer-urls': peer,
    'unsafe-no-fsync': true,
    'log-level': 'fatal',
    ...tls,
  }
  const child = spawn(peers.etcd, formatFlags(options), { stdio: 'ignore' })
  const exit = once(child, 'exit')
  const isHealthy = () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    )
  await waitUntil(async () => child.exitCode !== null || (await isHealthy()))
  return {
    url,
    secureUrl,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exit
    },
  }
}
