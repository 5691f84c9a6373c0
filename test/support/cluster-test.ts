// Suites that need a cluster of real Corosync daemons, and the cluster that they share.

import { CorosyncCluster, clusterUnavailable } from '@quorate/testkit'
import { suite, type Test } from 'uvu'

/**
 * Creates a uvu suite. If no cluster can be started here, its tests are skipped and the reason is printed.
 *
 * @param obstacle another reason why these tests cannot run here; `null` if there is none
 */
export function clusterTest(name: string, obstacle: string | null = null): Test {
  const test = suite(name)
  const reason = clusterUnavailable() ?? obstacle
  if (reason === null) return test
  const skipped = reason === obstacle ? `"${name}" is` : 'Tests on real Corosync daemons are'
  console.log(`${skipped} skipped. ${reason}`)
  const skip = (title: string): void => test.skip(title)
  const noHook = Object.assign(() => {}, { each: () => {} })
  return Object.assign(skip, { ...test, only: skip, before: noHook, after: noHook })
}

/**
 * The obstacle of suites that need several real users, or devices of the host. A user namespace has neither.
 */
export const needsRoot: string | null = process.getuid?.() === 0 ? null : 'It needs root.'

/** Token timeout for tests that break the ring, so that corosync notices soon. */
export const shortTokenMs = 500

/** Token timeout for tests whose ring must not break, even if the host is busy. */
export const longTokenMs = 5000

let shared: Promise<CorosyncCluster> | undefined
let sharedTokenMs: number | undefined

/**
 * Returns a cluster of three nodes that the suites of this process use one after the other. All its daemons
 * are in one ring, with this token timeout. The kernel ends the cluster when this process ends.
 */
export async function sharedCluster(tokenMs: number): Promise<CorosyncCluster> {
  shared ??= CorosyncCluster.start({ nodes: 3, tokenMs })
  const cluster = await shared
  await cluster.heal()
  if (sharedTokenMs !== undefined && sharedTokenMs !== tokenMs) {
    // Restart all daemons, because reloading a shorter token timeout can break the ring several times.
    cluster.configure((conf) => conf.set('totem.token', tokenMs))
    for (const { daemon } of cluster.nodes) if (daemon.running) await daemon.kill()
  }
  sharedTokenMs = tokenMs
  for (const { daemon } of cluster.nodes) if (!daemon.running) await daemon.start()
  await cluster.waitForRing([1, 2, 3])
  return cluster
}
