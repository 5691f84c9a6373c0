// The built-in service: tokens, settings, drains, and all that the web page shows.

import { strict as assert } from 'node:assert'
import { createHash } from 'node:crypto'
import { type Connection, connect, type ServiceError } from '@quorate/client'
import { type Action, allow, takeFirst, takeTurns } from './callers.ts'
import type { Simulated, Workload } from './service.ts'

type Admin = Connection<Simulated>['admin']

/** Their results are only checked against their schemas. None may fail, whatever state its node is in. */
const views: readonly Action<Admin>[] = [
  ({ query }) => Promise.all([query.status(), query.replica(), query.load(), query.timeline(), query.time()]),
  ({ query }) => Promise.all([query.machine(), query.timers({}), query.effects({}), query.settings({})]),
  ({ query }) =>
    Promise.all([
      query.value({ service: 'store', field: 'revision' }),
      query.rows({ service: 'store', table: 'keys' }),
    ]),
  async ({ query }) => {
    const [{ last }] = await Promise.all([query.log({ limit: 5 }), query.logChanges({ limit: 5 })])
    // The next call may reach a node with another history.
    await query.logState({ index: last }).catch(allow('no-such-entry'))
  },
  ({ watch }) =>
    Promise.all([takeFirst(watch.status()), takeFirst(watch.timeline()), takeFirst(watch.log())]),
]

export function createAdminWorkload(): Workload {
  const revoked: string[] = []
  const changes: readonly Action<Admin>[] = [
    async ({ submit, query }, { options, random }) => {
      const identity = `guest-${random.bits32()}`
      const token = `token of ${identity}`.replaceAll(' ', '-')
      await submit.createToken({
        identity,
        role: 'reader',
        sha256: createHash('sha256').update(token).digest('hex'),
      })
      await using guest = connect(options.urls, { ...options, token })
      assert.equal((await guest.admin.query.identity()).name, identity)
      assert.ok((await query.identities()).some(({ name }) => name === identity))
      await submit.revoke({ identity }).catch((error: ServiceError) => {
        // An earlier copy has revoked it (C4.7). The check tries the token in this case, too.
        if (error.code !== 'not-found' || error.outcome !== 'unknown') throw error
      })
      revoked.push(token)
    },
    async ({ submit, query }, { random, run }) => {
      const name = 'locks.auditMax'
      const value = 100 + random.below(100)
      await submit.setSetting({ name, value })
      // In a harsh run, a change that has failed with an unknown outcome can still arrive.
      assert.ok(
        (await query.setting({ name })).value === value || run.isHarsh,
        'A setting has lost its value',
      )
      await submit.unsetSetting({ name })
    },
    async ({ submit, query }, { random, run }) => {
      const node = random.pick(run.cluster.nodes)
      await submit.drain({ node })
      await query.getDrain({ node })
      await submit.resume({ node })
    },
    // The fault `voters` makes the real changes.
    ({ submit }) => submit.changeVoters({ remove: [3], dryRun: true }).catch(allow('rejected')),
    async ({ submit }, { run }) => {
      // A hold would stop the fault `upgrade`.
      if (![...run.cluster.services.values()].some(({ replica }) => replica.version === 2)) return
      await submit.holdUpgrades()
      await submit.releaseUpgrades()
    },
  ]

  return {
    callers: {
      viewer: { role: 'operator', act: takeTurns((_, { client }) => client.admin, views) },
      administrator: { role: 'operator', act: takeTurns((_, { client }) => client.admin, changes) },
    },
    async check({ cluster }, operator) {
      await using client = connect(operator.urls, operator)
      for (const node of cluster.nodes) await client.admin.submit.resume({ node })
      for (const token of revoked) {
        await using guest = connect(cluster.urls('direct', cluster.random.pick(cluster.nodes)), { token })
        await assert.rejects(guest.admin.query.status(), { code: 'unauthorized' }, 'A revoked token works')
      }
    },
  }
}
