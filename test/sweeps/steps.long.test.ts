// Takes the operator commands from the OpenAPI document, and makes each of their steps fail for lack of a
// majority. A command that already changed something must not be reported as `unapplied`, and the CLI must
// complete it.

import { QuorateError } from '@quorate/core'
import { combineServices, DevGroup } from '@quorate/server'
import { defineStatelessService } from '@quorate/server/internal'
import { type Parts, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { hostPaths } from '../../services/quorate/src/cluster/conf.ts'
import { commands, queries } from '../../services/quorate/src/cluster/operations.ts'
import { readRoster } from '../../services/quorate/src/cluster/roster.ts'
import { finish, token } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { send } from './send.test-support.ts'

const nodeList = [1, 2, 3].map((nodeid) => ({ nodeid, addresses: { 0: `10.0.0.${nodeid}` } }))

/** Opens three nodes of a cluster that `quorate cluster` manages. */
async function openCluster() {
  const cluster = defineStatelessService({
    commands,
    queries,
    setup(node) {
      Object.defineProperty(node, 'nodeList', { value: nodeList })
      return { clusterId: '0123abcd', paths: { ...hostPaths, invitations: temporaryFolder('steps') } }
    },
  })

  const parts = { locks: service.parts.locks, cluster }
  const nodes = await DevGroup.open(combineServices({ name: 'quorate', version: 1, parts }), {
    log: null,
    limits: { deadlineMs: 60_000 },
  })
  await nodes.createToken('ann', { role: 'operator', token })
  const { replica, service: node } = nodes.node(1)

  /** Makes node 1's calls to its group fail, starting with call number `first`. */
  function loseMajority(
    first: number,
    forMs = Number.POSITIVE_INFINITY,
  ): { readonly hasFailed: () => boolean } {
    let count = 0
    let endMs: number | undefined

    const intercept = <Name extends string>(target: Record<Name, unknown>, ...names: Name[]): void => {
      for (const name of names) {
        const call = (target[name] as (...args: unknown[]) => unknown).bind(target)
        target[name] = async (...args: unknown[]) => {
          if (++count === first) endMs = performance.now() + forMs
          if (performance.now() < (endMs ?? 0)) throw new QuorateError('NoQuorum', 'No quorum')
          return call(...args)
        }
      }
    }

    intercept(replica, 'barrier')
    intercept(replica.admin, 'drain', 'resume', 'changeVoters', 'holdUpgrades', 'releaseUpgrades')
    intercept(replica.metadata, 'update')
    return { hasFailed: () => endMs !== undefined }
  }

  const captureState = (): string => {
    const { drains, voters } = replica.status
    return JSON.stringify([drains, voters, [...replica.metadata.records]])
  }

  return { url: nodes.url(1), node, loseMajority, captureState, [Symbol.asyncDispose]: () => nodes.close() }
}

/** Inputs for the commands whose samples change nothing. */
const bodies: Readonly<Record<string, object>> = {
  '/commands/admin/changeVoters': { remove: [3] },
  '/commands/cluster/remove': { node: 3 },
}

test('a command that fails after its first change is in doubt', async () => {
  await using sample = await openCluster()
  const routes = (await readRoutes(sample.url)).filter(({ template }) =>
    /^\/commands\/(admin|cluster)\//.test(template),
  )
  const inDoubt = new Set<string>()

  for (const route of routes) {
    for (let step = 1; ; step++) {
      await using cluster = await openCluster()
      const parts = sampleOf(route.schema, '', 'sample') as Parts
      const before = cluster.captureState()

      const { hasFailed } = cluster.loseMajority(step)
      const { status } = await send(cluster.url, route, {
        ...parts,
        body: bodies[route.template] ?? parts.body,
      })

      if (!hasFailed()) break
      if (cluster.captureState() === before) continue

      // Status 504 means that the command may have been applied, whereas 503 would claim that it was not.
      is(status, 504, `step ${step} of ${route.template} has the status ${status}`)

      inDoubt.add(route.template)
    }
  }

  equal([...inDoubt].sort(), Object.keys(bodies))
})

for (const group of ['members', 'cluster']) {
  test(`\`${group} remove\` survives a slow round that it has caused`, async () => {
    let completed = 0

    for (let step = 1; ; step++) {
      await using cluster = await openCluster()
      const before = cluster.captureState()

      // Without a sign of a stall, the shell gives up after 1 s.
      const { hasFailed } = cluster.loseMajority(step, 2_000)
      const { code, problems } = await finish(group, 'remove', '3', '--url', cluster.url, '--token', token)

      if (!hasFailed()) break
      if (cluster.captureState() === before) continue

      is(code, 0, `step ${step}: ${problems}`)
      equal(cluster.node.replica.status.voters.nodeids, [1, 2])
      equal(readRoster(cluster.node).removed, group === 'cluster' ? [3] : [])

      completed++
    }

    ok(completed > 0)
  })
}

test.run()
