// Builds and describes the application in peer/, which runs on hashicorp/raft. scripts/install-peers.sh
// unpacks the library and Go from Debian 13's packages.

import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '@quorate/test-support/tools'
import type { ClusterNode } from '@quorate/testkit'
import type { BenchResult } from '../../scripts/bench/bench.ts'
import { peers } from '../../test/support/peers.ts'
import { selfDrivenSystem } from '../compare/shipped.ts'
import type { ServerSystem } from '../support/servers/servers.ts'

const goPackage = 'golang-1.24-go'
const goRoot = join(peers.raft, 'usr/lib/go-1.24')
const goPath = join(peers.raft, 'usr/share/gocode')
const port = 7000

/** Compiles the application in `folder`. The first build takes a minute, and later ones use Go's cache. */
export async function buildPeer(folder: string): Promise<ServerSystem> {
  // Go needs all files of a package in one folder.
  cpSync(new URL('peer', import.meta.url), folder, { recursive: true })
  cpSync(new URL('../compare/go-client/load.go', import.meta.url), join(folder, 'load.go'))

  const binary = join(folder, 'peer')
  const environment = ['GO111MODULE=off', `GOROOT=${goRoot}`, `GOPATH=${goPath}`, 'CGO_ENABLED=0']
  await run('env', [...environment, join(goRoot, 'bin/go'), 'build', '-o', binary, '.'], folder)

  // With any name but 'quorate', the nodes run no Corosync.
  return { ...selfDrivenSystem([binary], listOptions), name: 'raft' }
}

function listOptions(node: ClusterNode, nodes: readonly ClusterNode[]): string[] {
  const endpointOf = ({ address }: ClusterNode): string => `${address}:${port}`
  return ['-address', endpointOf(node), '-voters', nodes.map(endpointOf).join(',')]
}

export function readPeerVersions(): BenchResult['versions'] {
  const lines = readFileSync(join(peers.raft, 'versions'), 'utf8').split('\n')
  const versionOf = (name: string): string =>
    lines.find((line) => line.startsWith(`${name}\t`))?.split('\t')[1] ?? 'unknown'

  return {
    'hashicorp/raft': versionOf('golang-github-hashicorp-raft-dev'),
    bbolt: versionOf('golang-github-coreos-bbolt-dev'),
    go: versionOf(goPackage),
  }
}
