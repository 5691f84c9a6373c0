// The workload for the built-in admin service. One caller reads everything that the web page shows, while
// another manages tokens, settings, drains and upgrades.

import { strict as assert } from 'node:assert'
import { createHash } from 'node:crypto'
import { type Connection, connect, type ServiceError } from '@quorate/client'
import type { SimulatedCaller, SimulatedRun } from '@quorate/testkit/service'
import { type Action, cycleThrough, ignoreErrors, readFirst } from './callers.ts'
import type { CallerContext, Callers, OperatorOptions, Simulated, Workload } from './service.ts'

type Admin = Connection<Simulated>['admin']

export class AdminWorkload implements Workload {
  readonly #revokedTokens: string[] = []

  readonly callers: Callers = {
    // These reads must succeed in any state of the node. Their results are only checked against schemas.
    viewer: createOperator([readNodeStatus, readMachine, readState, readLog, openWatches]),
    administrator: createOperator([
      (admin, context) => this.#createAndRevokeToken(admin, context),
      changeSetting,
      drainAndResume,
      dryRunVoterChange,
      holdAndReleaseUpgrades,
    ]),
  }

  /** Resumes any node that was left drained, and checks that no revoked token works. */
  async check({ cluster }: SimulatedRun, operator: OperatorOptions): Promise<void> {
    await using client = connect(operator.urls, operator)
    for (const node of cluster.nodes) await client.admin.submit.resume({ node })

    for (const token of this.#revokedTokens) {
      const firstNode = cluster.random.pick(cluster.nodes)
      await using guest = connect(cluster.urls('direct', firstNode), { token })
      await assert.rejects(guest.admin.query.status(), { code: 'unauthorized' }, 'A revoked token works')
    }
  }

  async #createAndRevokeToken({ submit, query }: Admin, { options, random }: CallerContext): Promise<void> {
    const identity = `guest-${random.bits32()}`
    const token = `token-of-${identity}`
    const sha256 = createHash('sha256').update(token).digest('hex')
    await submit.createToken({ identity, role: 'reader', sha256 })

    await using guest = connect(options.urls, { ...options, token })
    const guestIdentity = await guest.admin.query.identity()
    assert.equal(guestIdentity.name, identity)

    const identities = await query.identities()
    assert.ok(identities.some(({ name }) => name === identity))

    await submit.revoke({ identity }).catch((error: ServiceError) => {
      // A retry fails like this if an earlier attempt already revoked the token (C4.7), so `check` must still
      // try it.
      const isDuplicate = error.code === 'not-found' && error.outcome === 'unknown'
      if (!isDuplicate) throw error
    })
    this.#revokedTokens.push(token)
  }
}

function createOperator(actions: readonly Action<Admin>[]): SimulatedCaller<Simulated> {
  return { role: 'operator', act: cycleThrough((_options, { client }) => client.admin, actions) }
}

function readNodeStatus({ query }: Admin): Promise<unknown> {
  return Promise.all([query.status(), query.replica(), query.load(), query.timeline(), query.time()])
}

function readMachine({ query }: Admin): Promise<unknown> {
  return Promise.all([query.machine(), query.timers({}), query.effects({}), query.settings({})])
}

function readState({ query }: Admin): Promise<unknown> {
  return Promise.all([
    query.value({ service: 'store', field: 'revision' }),
    query.rows({ service: 'store', table: 'keys' }),
  ])
}

async function readLog({ query }: Admin): Promise<void> {
  const [log] = await Promise.all([query.log({ limit: 5 }), query.logChanges({ limit: 5 })])

  // This call may reach a different node, whose history lacks the entry.
  await query.logState({ index: log.last }).catch(ignoreErrors('no-such-entry'))
}

function openWatches({ watch }: Admin): Promise<unknown> {
  return Promise.all([readFirst(watch.status()), readFirst(watch.timeline()), readFirst(watch.log())])
}

async function changeSetting({ submit, query }: Admin, { random, run }: CallerContext): Promise<void> {
  const name = 'locks.auditMax'
  const value = 100 + random.below(100)
  await submit.setSetting({ name, value })

  // In a harsh run, where calls may fail, an earlier change with an unknown outcome can still arrive.
  const setting = await query.setting({ name })
  assert.ok(setting.value === value || run.isHarsh, 'A setting has lost its value')

  await submit.unsetSetting({ name })
}

async function drainAndResume({ submit, query }: Admin, { random, run }: CallerContext): Promise<void> {
  const node = random.pick(run.cluster.nodes)
  await submit.drain({ node })
  await query.getDrain({ node })
  await submit.resume({ node })
}

/** A dry run is enough, because the `voters` fault makes real changes. */
function dryRunVoterChange({ submit }: Admin): Promise<unknown> {
  return submit.changeVoters({ remove: [3], dryRun: true }).catch(ignoreErrors('rejected'))
}

async function holdAndReleaseUpgrades({ submit }: Admin, { run }: CallerContext): Promise<void> {
  // Until the group runs the latest version, a hold would block the `upgrade` fault.
  const isUpgraded = [...run.cluster.services.values()].some(({ replica }) => replica.version === 2)
  if (!isUpgraded) return

  await submit.holdUpgrades()
  await submit.releaseUpgrades()
}
