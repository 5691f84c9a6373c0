// Runs a real single-node etcd, and loads the protobuf definitions from its sources.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { listen } from '@quorate/server/internal'
import protobuf, { type Root } from 'protobufjs'
import { peers } from '../peers.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { waitUntil } from '../wait-until.ts'

const protoFiles = [
  'api/mvccpb/kv.proto',
  'api/authpb/auth.proto',
  'api/etcdserverpb/rpc.proto',
  'server/etcdserver/api/v3lock/v3lockpb/v3lock.proto',
  'server/etcdserver/api/v3election/v3electionpb/v3election.proto',
]

export function readEtcdDefinitions(): Root {
  const root = new protobuf.Root()
  for (const file of protoFiles) {
    protobuf.parse(readFileSync(`${peers.etcdSources}/${file}`, 'utf8'), root, { keepCase: true })
  }
  return root
}

export const formatFlags = (flags: object): string[] =>
  Object.entries(flags).map(([name, value]) => `--${name}=${value}`)

async function findFreeUrl(): Promise<string> {
  const server = createServer()
  const port = await listen(server, 0)
  await new Promise((resolve) => server.close(resolve))
  return `http://127.0.0.1:${port}`
}

interface RunningEtcd extends AsyncDisposable {
  readonly url: string

  /** Only served if etcd was started with TLS flags. */
  readonly secureUrl: string
}

interface Backup {
  /** Path of the snapshot file. */
  readonly snapshot: string

  /** Amount by which to increase the snapshot's revision. */
  readonly bump: number
}

function restore({ snapshot, bump }: Backup, memberFlags: object): void {
  const flags = formatFlags({ ...memberFlags, 'bump-revision': bump, 'mark-compacted': bump > 0 })
  execFileSync(peers.etcdutl, ['snapshot', 'restore', snapshot, ...flags], { stdio: 'pipe' })
}

function isHealthy(url: string): Promise<boolean> {
  return fetch(`${url}/health`).then(
    ({ ok }) => ok,
    () => false,
  )
}

/**
 * Starts etcd, and waits until it is healthy or has exited.
 *
 * @param tlsFlags additional flags, with which etcd also listens on `secureUrl`
 * @param backup a snapshot to restore first
 */
export async function startEtcd(
  tlsFlags?: Readonly<Record<string, string>>,
  backup?: Backup,
): Promise<RunningEtcd> {
  const url = await findFreeUrl()
  const peerUrl = await findFreeUrl()
  const secureUrl = (await findFreeUrl()).replace('http', 'https')

  const memberFlags = {
    'data-dir': `${temporaryFolder('etcd')}/data`,
    'initial-advertise-peer-urls': peerUrl,
    'initial-cluster': `default=${peerUrl}`,
  }
  if (backup !== undefined) restore(backup, memberFlags)

  const flags = {
    ...memberFlags,
    'listen-client-urls': tlsFlags ? `${url},${secureUrl}` : url,
    'advertise-client-urls': url,
    'listen-peer-urls': peerUrl,
    'unsafe-no-fsync': true,
    'log-level': 'fatal',
    ...tlsFlags,
  }
  const child = spawn(peers.etcd, formatFlags(flags), { stdio: 'ignore' })
  const exit = once(child, 'exit')
  await waitUntil(async () => child.exitCode !== null || (await isHealthy(url)))

  return {
    url,
    secureUrl,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exit
    },
  }
}
