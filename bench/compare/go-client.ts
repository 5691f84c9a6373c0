// Builds and starts the client in go-client/. It uses Debian's Go and Debian's sources of etcd's client.

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { run } from '@quorate/test-support/tools'
import { LineProgram } from '../support/line-program.ts'
import type { Installation } from './installation.ts'
import type { Run } from './run.ts'

export const goPackages: readonly string[] = ['golang-go', 'golang-etcd-server-dev']

/** Returns the path of the binary. The first build takes a minute, and later ones use Go's cache. */
export async function buildGoClient(folder: string): Promise<string> {
  const binary = join(folder, 'go-client')
  const source = fileURLToPath(new URL('go-client', import.meta.url))
  const variables = ['GO111MODULE=off', 'GOPATH=/usr/share/gocode', 'CGO_ENABLED=0']
  await run('env', [...variables, '/usr/bin/go', 'build', '-o', binary, '.'], source)
  return binary
}

export async function startGoClient(
  { goClient }: Run,
  api: 'etcd' | 'restate',
  { cluster, token = '' }: Pick<Installation, 'cluster' | 'token'>,
  port: number,
): Promise<LineProgram> {
  const endpoints = cluster.servers.map(({ address }) => `${address}:${port}`)
  const client = new LineProgram(
    cluster.client,
    ['env', `QUORATE_TOKEN=${token}`, goClient, api, ...endpoints],
    [],
  )
  await client.respond()
  return client
}
