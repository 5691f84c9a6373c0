// Builds and starts the client in go-client/. Both the Go toolchain and etcd's client library come from
// Debian packages.

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { run } from '@quorate/test-support/tools'
import { type CommandLine, LineProgram, normalPriority } from '../support/line-program.ts'
import type { Installation } from './installation.ts'

export const goPackages: readonly string[] = ['golang-go', 'golang-etcd-server-dev']

/** Returns the path of the binary. The first build takes a minute, and later ones use Go's cache. */
export async function buildGoClient(folder: string): Promise<string> {
  const binary = join(folder, 'go-client')
  const source = fileURLToPath(new URL('go-client', import.meta.url))
  const environment = ['GO111MODULE=off', 'GOPATH=/usr/share/gocode', 'CGO_ENABLED=0']

  await run('env', [...environment, '/usr/bin/go', 'build', '-o', binary, '.'], source)
  return binary
}

/** Starts a client that speaks etcd's API to the cluster's servers, and waits until it is ready. */
export function startGoClient(
  { goClient }: { readonly goClient: string },
  { cluster, token = '' }: Pick<Installation, 'cluster' | 'token'>,
  port: number,
): Promise<LineProgram> {
  const endpoints = cluster.servers.map(({ address }) => `${address}:${port}`)
  const commandLine: CommandLine = ['env', `QUORATE_TOKEN=${token}`, goClient, ...endpoints]

  return LineProgram.start(cluster.client, commandLine, normalPriority)
}
