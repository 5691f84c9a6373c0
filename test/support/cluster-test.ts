// Helpers for test suites that need a cluster of real Corosync daemons.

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

  const subject = reason === obstacle ? `"${name}" is` : 'Tests on real Corosync daemons are'
  console.log(`${subject} skipped. ${reason}`)
  return skipAll(test)
}

/** Wraps a suite so that it skips every test and ignores every hook. */
function skipAll(test: Test): Test {
  const skip = (title: string): void => test.skip(title)
  const ignoreHook = Object.assign(() => {}, { each: () => {} })
  return Object.assign(skip, { ...test, only: skip, before: ignoreHook, after: ignoreHook })
}

/**
 * The `obstacle` to pass for a suite that needs several real users or the host's devices, neither of which
 * a user namespace provides.
 */
export const needsRoot: string | null = process.getuid?.() === 0 ? null : 'It needs root.'

/** Token timeout for tests that break the ring, so that Corosync notices quickly. */
export const shortTokenMs = 500

/** Token timeout for tests whose ring must not break, even if the host is busy. */
export const longTokenMs = 5000

// Both are `undefined` until the first call of `sharedCluster`.
let clusterPromise: Promise<CorosyncCluster> | undefined
let currentTokenMs: number | undefined

/**
 * Returns the three-node cluster that the suites in this process take turns using, with all daemons in one
 * ring and with the given token timeout. The kernel tears the cluster down when this process exits.
 */
export async function sharedCluster(tokenMs: number): Promise<CorosyncCluster> {
  clusterPromise ??= CorosyncCluster.start({ nodes: 3, tokenMs })
  const cluster = await clusterPromise
  await cluster.heal()

  if (currentTokenMs !== undefined && currentTokenMs !== tokenMs) {
    // Restart all daemons, because reloading a shorter token timeout can break the ring several times.
    cluster.configure((conf) => conf.set('totem.token', tokenMs))
    for (const { daemon } of cluster.nodes) {
      if (daemon.running) await daemon.kill()
    }
  }
  currentTokenMs = tokenMs

  for (const { daemon } of cluster.nodes) {
    if (!daemon.running) await daemon.start()
  }
  await cluster.waitForRing([1, 2, 3])
  return cluster
}
