// Builds what every comparison with etcd needs: Quorate as its package ships it, and the Go client.

import { join } from 'node:path'
import type { BenchContext, BenchResult } from '../../scripts/bench/bench.ts'
import { findMissing, peers } from '../../test/support/peers.ts'
import { installMissingPackages, packageVersion, runTool } from '../support/compile.ts'
import { createDiskFolder } from '../support/disk-folder.ts'
import { buildGoClient, goPackages } from './go-client.ts'
import { buildShipped, type Shipped } from './shipped.ts'

export interface Builds {
  readonly shipped: Shipped

  /** Path of the compiled go-client. */
  readonly goClient: string

  /** A temporary folder on the disk being measured. */
  readonly folder: string
}

/** @throws {Error} if etcd is not installed */
export async function prepareShipped(progress: BenchContext['progress']): Promise<Omit<Builds, 'goClient'>> {
  const missing = findMissing('etcd')
  if (missing !== null) throw new Error(`The benchmark compares with etcd 3.5. ${missing}`)

  const folder = createDiskFolder()
  progress('Building the package ...')
  return { shipped: await buildShipped(join(folder, 'package')), folder }
}

/** @throws {Error} if etcd is not installed */
export async function prepareBuilds(progress: BenchContext['progress']): Promise<Builds> {
  const { shipped, folder } = await prepareShipped(progress)

  installMissingPackages(goPackages)
  progress('Building the Go client ...')
  return { shipped, goClient: await buildGoClient(folder), folder }
}

export function readBuildVersions(shipped: Shipped): BenchResult['versions'] {
  return {
    node: String(runTool(...shipped.runtime, '--version')),
    corosync: packageVersion('corosync'),
    // The output starts with "etcd Version: X.Y.Z".
    etcd: String(runTool(peers.etcd, '--version')?.split(/\s/)[2]),
  }
}
