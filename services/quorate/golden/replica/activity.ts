// One round of the activity that a bare replica's golden files record. Each step asserts that it had the
// intended outcome, so that a recording cannot silently lack it. All keys start with the name of their round.

import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { waitUntil } from '@quorate/test-support/wait-until'
import type { Depot } from './group.ts'
import { dayMs } from './machine.ts'

const user = { name: 'user:ann', role: 'client' }

/** The timers that each round leaves pending, and that are due within two days. */
export const pendingTimers = ['plain', 'dated', 'repeating', 'cron']

/** The effects that each round leaves open. The first has had no attempt, and the second a failed one. */
export const openEffects = ['unsent', 'busy']

/** The timers that each round leaves postponed. Users come first, because their share is full earlier. */
export const crowds = [
  { name: 'user-effects', resource: 'effects', caller: user },
  { name: 'group-effects', resource: 'effects', caller: undefined },
  { name: 'user-timers', resource: 'timers', caller: user },
  { name: 'group-timers', resource: 'timers', caller: undefined },
] as const

export const parcelOf = (round: string, shelf: string) => ({
  shelf: `${round}/${shelf}`,
  due: new Date('2031-02-03T04:05:06.007Z'),
  seal: Uint8Array.of(0, 127, 255),
})

/** Submits the round's command with an idempotency key. Every call must return the same receipt. */
export function chargeOnce(replica: Depot, round: string) {
  return replica.with({ caller: user, idempotency: { client: user.name, key: round } }).submit.charge()
}

/** Like `chargeOnce`, for a key whose outcome is a rejection. Returns the rejection's data. */
export async function abandonOnce(replica: Depot, round: string): Promise<unknown> {
  const { submit } = replica.with({ idempotency: { client: 'bob', key: round } })
  const error = await submit.abandon('reject').catch((thrown) => thrown)

  equal(error.code, 'refused')
  return error.data
}

/** The first outcomes of a round's idempotency keys. */
export interface Outcomes {
  readonly receipt: { readonly firstRevision: number }
  readonly refusal: unknown
}

export async function runRound(replica: Depot, round: string, guard: boolean): Promise<Outcomes> {
  await replica.submit.makeRoom()
  await waitUntil(() => replica.status.timers.postponed === 0)

  await changeRowsAndSettings(replica, round)
  await moveDate(replica, guard)
  const outcomes = await submitWithKeys(replica, round)
  await startTimers(replica, round)
  await startEffects(replica, round)
  await fillLimits(replica, round)
  return outcomes
}

async function changeRowsAndSettings(replica: Depot, round: string): Promise<void> {
  const { submit } = replica

  for (const name of ['kept', 'removed']) {
    await submit.store({ key: `${round}/${name}`, parcel: parcelOf(round, 'low') })
  }
  await submit.reshelve({ from: `${round}/low`, to: `${round}/high` })
  await submit.remove(`${round}/removed`)

  await submit.$settings({ keeper: round, fee: replica.state.settings.fee + 1 })
  await rejects(submit.$settings({ fee: 0.5 }), { code: 'invalid-settings' })
  await rejects(submit.abandon('fail'), { code: 'CommandFailed' })
}

async function moveDate(replica: Depot, guard: boolean): Promise<void> {
  const { submit } = replica
  const startMs = replica.state.inspection.getTime()
  const movedDays = (): number => (replica.state.inspection.getTime() - startMs) / dayMs

  if (guard || replica.status.versions.protocol > 1) {
    await rejects(submit.moveInspection('succeed'), { code: 'CommandFailed' })
    await rejects(submit.moveInspection('reject'), { code: 'CommandFailed' })
    equal(movedDays(), 0)
    return
  }

  await submit.moveInspection('succeed')
  equal(movedDays(), 1)

  // The rejection does not undo the move.
  await rejects(submit.moveInspection('reject'), { code: 'refused' })
  equal(movedDays(), 2)

  // These two share an entry. The rejection makes the first command run again, so the date moves three times.
  await Promise.all([
    submit.moveInspection('succeed'),
    rejects(submit.moveInspection('reject'), { code: 'refused' }),
  ])
  equal(movedDays(), 5)
}

async function submitWithKeys(replica: Depot, round: string): Promise<Outcomes> {
  const receipt = await chargeOnce(replica, round)
  const refusal = await abandonOnce(replica, round)

  deepEqual(await chargeOnce(replica, round), receipt)
  deepEqual(await abandonOnce(replica, round), refusal)
  return { receipt, refusal }
}

async function startTimers(replica: Depot, round: string): Promise<void> {
  await replica.submit.plan(round)

  for (const name of ['soon', 'expired', 'repeating', 'cron']) {
    await waitUntil(() => replica.state.runs.has(`${round}/${name}`), name)
  }
}

async function startEffects(replica: Depot, round: string): Promise<void> {
  const withdraw = replica.perform({
    call: async (key) => {
      if (key.endsWith('/busy')) throw new Error('as planned')
      return key
    },
  })

  await replica.submit.send({ key: `${round}/unsent`, effect: 'mail' })
  await replica.submit.send({ key: `${round}/answered`, effect: 'call' })
  await replica.submit.send({ key: `${round}/busy`, effect: 'call' })

  await waitUntil(() => replica.state.runs.has(`${round}/answered`))
  await waitUntil(() =>
    [...replica.admin.effects()].some(({ key, lastError }) => key === `${round}/busy` && lastError !== null),
  )
  await withdraw()
}

async function fillLimits(replica: Depot, round: string): Promise<void> {
  for (const [index, { name, resource, caller }] of crowds.entries()) {
    await replica.with({ caller }).submit.startCrowd({ key: `${round}/${name}`, resource })
    await waitUntil(() => replica.status.timers.postponed === index + 1, name)
  }

  await rejects(replica.submit.plan('full'), { code: 'too-many-timers' })
  await rejects(replica.submit.send({ key: 'full', effect: 'mail' }), { code: 'too-many-effects' })

  // Each crowd got some room before it was postponed.
  const fillers = [...replica.state.fillers.keys()]
  for (const { name } of crowds) {
    ok(
      fillers.some((key) => key.endsWith(name)),
      name,
    )
  }
}
