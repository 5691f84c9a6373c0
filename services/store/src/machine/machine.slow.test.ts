// The rules of the machine that model.slow.test.ts does not cover: conditions, leases, quotas, and compaction
// by age.

import { Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { jumpIfRecovered } from './compaction.ts'
import { store } from './machine.ts'
import { readHistory } from './reads.ts'
import { defaultSettings, type Settings } from './settings.ts'
import type { PutInput } from './single-keys.ts'
import { type Caller, initialState, oneKey, withPrefix } from './state.ts'
import { type Comparison, singleStep, type TransactionStep } from './transactions.ts'

const test = suite('store state machine')

const ann: Caller = { name: 'ann', hasShare: true }
const bob: Caller = { name: 'bob', hasShare: true }
const root: Caller = { name: 'root', hasShare: false }

class Stage extends MachineStage<typeof store> {
  constructor(settings: Partial<Settings> = {}) {
    super(store)
    this.submit.$settings({ ...settings })
  }

  get keys(): string[] {
    return [...this.state.keys].map(([key]) => key)
  }

  put(key: string, input: Partial<PutInput> = {}) {
    return this.submit.put({
      key,
      value: Buffer.from('x'),
      condition: 'any',
      ttlMs: null,
      caller: ann,
      ...input,
    })
  }

  run(operation: TransactionStep, caller = ann) {
    return this.submit.transact({ ...singleStep(operation), caller })
  }

  /**
   * Imports keys from a source at revision 309. They were created at revision 2, and last put at
   * `modRevision`.
   */
  import(keys: readonly string[], modRevision: number, lease: bigint | null = null, owner = 'ann'): number {
    const put = { value: Buffer.from('x'), createRevision: 2, modRevision, version: 4, lease }
    return this.submit.import({
      revision: 309,
      leaseOwner: owner,
      leases: lease === null ? [] : [{ id: lease, ttlMs: 10_000 }],
      keys: keys.map((key) => ({ key, ...put })),
      caller: root,
    })
  }

  /** Puts a key with a dedicated lease. */
  lease(key: string, id: bigint, ttlMs: number): void {
    this.submit.grant({ id, ttlMs, caller: ann })
    this.run({ type: 'put', key, value: Buffer.from('x'), lease: id })
  }
}

function tryCommand(command: () => unknown): string {
  try {
    command()
    return 'done'
  } catch (error) {
    if (error instanceof Rejection) return error.code
    throw error
  }
}

test('a revision is never used twice, not even after a delete', () => {
  const stage = new Stage()
  const { revision } = stage.put('a')

  stage.submit.delete({ key: 'a', condition: revision, caller: ann })

  equal(stage.put('a'), { revision: revision + 2, created: true })
  is(
    tryCommand(() => stage.put('a', { condition: revision })),
    'revision-mismatch',
  )
})

test('the error for an existing key says how long the key will exist, but not how to replace it', () => {
  const stage = new Stage()

  // The clocks are an hour ahead of cluster time. Leases use cluster time, but the message contains the time
  // of day.
  stage.setClocks(3_600_000)
  stage.put('leased', { ttlMs: 600_000 })
  stage.put('kept')

  for (const [key, until] of [
    ['leased', '2026-01-01T01:10:00.000Z unless it is renewed'],
    ['kept', 'it is deleted'],
  ] as const) {
    throws(
      () => stage.put(key, { condition: 'absent' }),
      ({ message }: Error) => message === `'${key}' exists until ${until}: wait until it is gone`,
    )
  }
})

test("a missing key's numeric fields compare as 0, and every comparison of its value fails", () => {
  const { submit } = new Stage()

  const holds = (comparison: Omit<Comparison, 'range'>): boolean => {
    const comparisons = [{ range: oneKey('a'), ...comparison } as Comparison]
    return submit.transact({ comparisons, success: [], failure: [], caller: ann }).succeeded
  }

  ok(holds({ field: 'modRevision', is: '=', than: 0 }) && holds({ field: 'lease', is: '=', than: 0n }))
  for (const operator of ['=', '!=', '<', '>'] as const) {
    is(holds({ field: 'value', is: operator, than: Buffer.from('x') }), false)
  }
})

test('a lease deletes its keys in one revision, exactly when it expires', () => {
  const stage = new Stage()
  stage.lease('a', 1n, 90_000)
  stage.run({ type: 'put', key: 'b', value: Buffer.from('x'), lease: 1n })

  stage.advance(50_000)
  stage.submit.keepAlive({ id: 1n, caller: ann })
  const { revision } = stage.state
  stage.advance(89_999)
  equal(stage.keys, ['a', 'b'])

  stage.advance(1)
  equal([stage.keys, stage.state.revision, stage.state.leases.size], [[], revision + 1, 0])
  is([...readHistory(stage.state, 'a')][0]?.by, null)
})

test('overwriting or deleting a key cancels its TTL', () => {
  const stage = new Stage()
  for (const key of ['put', 'deleted', 'renewed']) stage.put(key, { ttlMs: 1_000 })

  stage.put('put')
  stage.submit.delete({ key: 'deleted', condition: 'any', caller: ann })
  stage.submit.renew({ key: 'renewed', condition: 'any', ttlMs: 3_000, caller: ann })
  is(stage.state.leases.size, 1)

  stage.advance(2_999)
  equal(stage.keys, ['put', 'renewed'])

  stage.advance(1)
  equal(stage.keys, ['put'])
})

test('renewing a key can shorten its TTL', () => {
  const stage = new Stage()
  stage.put('a', { ttlMs: 60_000 })

  stage.submit.renew({ key: 'a', condition: 'any', ttlMs: 1_000, caller: ann })
  stage.advance(1_000)

  equal(stage.keys, [])
})

test('a lease survives 8 s without a majority, but its TTL is not reset', () => {
  const stage = new Stage()
  stage.lease('a', 1n, 5_000)

  stage.advance(3_500)
  stage.loseQuorum(8_000)
  stage.setMembers([1, 2])
  stage.advance(1_499)
  equal(stage.keys, ['a'])

  stage.advance(1)
  equal(stage.keys, [])
})

test('with a 2.5 s stall every 10 s, a key with a 15 s TTL expires after about 20 s', () => {
  const stage = new Stage()
  stage.put('a', { ttlMs: 15_000 })

  for (const healthyMs of [7_000, 7_500]) {
    stage.advance(healthyMs)
    stage.loseQuorum(2_500)
    stage.setMembers([1, 2])
  }

  equal(stage.keys, ['a'])

  stage.advance(1_500)
  equal(stage.keys, [])
})

test('a node that keeps restarting does not keep a lease alive', () => {
  const stage = new Stage()
  stage.lease('a', 1n, 5_000)

  for (let count = 0; count < 10; count++) {
    stage.setMembers(count % 2 === 0 ? [1, 2] : [1], 'left')
    stage.advance(500)
  }

  equal(stage.keys, [])
})

test('if very many leases expire at the same moment, several log entries remove them', () => {
  const stage = new Stage()
  for (let key = 0; key < 600; key++) stage.put(`${key}`, { ttlMs: 1_000 })

  // One entry fires at most 500 timers.
  stage.tick()
  is(stage.keys.length, 100)

  stage.tick()
  is(stage.keys.length, 0)
})

test('expired leases with many keys are spread over several log entries', () => {
  const stage = new Stage()

  for (const lease of [1n, 2n, 3n]) {
    stage.submit.grant({ id: lease, ttlMs: 1_000, caller: ann })
    for (let key = 0; key < 600; key++) {
      stage.run({ type: 'put', key: `${lease} ${key}`, value: Buffer.from('x'), lease })
    }
  }

  // An entry stops once it has deleted 1,000 keys, but never splits a lease, so the first removes two leases.
  stage.tick()
  is(stage.keys.length, 600)

  stage.tick()
  equal([stage.keys.length, stage.state.leases.size], [0, 0])
})

test('a lease can be used only by its owner or an unrestricted operator', () => {
  const stage = new Stage()
  stage.lease('a', 1n, 5_000)

  const uses = [
    (caller: Caller) => stage.run({ type: 'put', key: 'b', value: Buffer.from('x'), lease: 1n }, caller),
    (caller: Caller) => stage.submit.keepAlive({ id: 1n, caller }),
    (caller: Caller) => stage.submit.revoke({ id: 1n, caller }),
  ]

  for (const use of uses) {
    equal([tryCommand(() => use(bob)), tryCommand(() => use(root))], ['lease-not-found', 'done'])
  }
})

test('a full store rejects puts and leases but allows deletes, and a compaction then makes room', () => {
  const stage = new Stage({ bytesMax: 10_000 })

  stage.put('large', { value: new Uint8Array(10_000) })
  is(
    tryCommand(() => stage.put('a')),
    'full',
  )
  is(
    tryCommand(() => stage.submit.grant({ id: null, ttlMs: 1, caller: root })),
    'full',
  )

  stage.run({ type: 'delete', range: withPrefix('') })
  is(
    tryCommand(() => stage.put('a')),
    'full',
  )

  stage.submit.compact({ revision: stage.state.revision })
  stage.advance(1_000)
  is(
    tryCommand(() => stage.put('a')),
    'done',
  )
})

test('a client can use only its share, which includes its old values', () => {
  const stage = new Stage({ bytesPerClientMax: 10_000 })

  for (const caller of [ann, ann, root, root]) stage.put('a', { value: new Uint8Array(5_000), caller })

  equal(
    [ann, bob, root].map((caller) => tryCommand(() => stage.put('b', { caller }))),
    ['full', 'done', 'done'],
  )
})

test('a request or a lease with too many keys is rejected and changes nothing', () => {
  const stage = new Stage({ keysPerRequestMax: 2 })
  stage.lease('a', 1n, 5_000)
  const attach = (key: string) =>
    tryCommand(() => stage.run({ type: 'put', key, value: Buffer.from('x'), lease: 1n }))

  // `c` would be the lease's third key, while `a` is already attached.
  equal([attach('b'), attach('c'), attach('a')], ['done', 'too-large', 'done'])

  stage.put('c')
  is(
    tryCommand(() => stage.run({ type: 'delete', range: withPrefix('') })),
    'too-large',
  )

  const comparisons = [{ range: withPrefix(''), field: 'version', is: '>', than: 0 }] as const
  is(
    tryCommand(() => stage.submit.transact({ comparisons, success: [], failure: [], caller: ann })),
    'too-large',
  )
  equal(stage.keys, ['a', 'b', 'c'])
})

test('old revisions are compacted by age, but a key keeps the value that it had at the cutoff', () => {
  const stage = new Stage({ keepHistoryMs: 100_000 })
  const versions = (): number[] => [...readHistory(stage.state, 'a')].map(({ version }) => version)

  for (let count = 0; count < 4; count++) {
    stage.put('a')
    stage.advance(30_000)
  }

  // The puts were at 0, 30, 60 and 90 s. Now, at 120 s, the cutoff is at 20 s, when version 1 was current.
  equal(versions(), [4, 3, 2, 1])

  stage.advance(20_000)
  equal(versions(), [4, 3, 2])

  stage.advance(100_000)
  equal([versions(), stage.state.changes.size, stage.state.isAging], [[4], 1, false])
})

test('a compaction keeps the deletions at its own revision, where a watch may start', () => {
  const stage = new Stage()
  stage.put('a')
  stage.submit.delete({ key: 'a', condition: 'any', caller: ann })

  stage.submit.compact({ revision: 3 })
  stage.advance(5_000)

  equal(
    [...stage.state.changes].map(([, { value }]) => value),
    [null],
  )
})

test('a compaction of many changes is spread over several log entries', () => {
  const stage = new Stage()
  const puts = Array.from(
    { length: 1_500 },
    () => ({ type: 'put', key: 'a', value: Buffer.from('x'), lease: null }) as const,
  )
  stage.submit.transact({ comparisons: [], success: puts, failure: [], caller: ann })

  stage.submit.compact({ revision: 2 })
  stage.tick()

  // One entry sweeps 1,000 changes, and drops the 999 that they replaced.
  is(stage.state.changes.size, 501)

  stage.tick()
  is(stage.state.changes.size, 1)
})

test('an invalid value, key or TTL is rejected, even if a command bypasses the interfaces', () => {
  const stage = new Stage()

  for (const value of [7, null, 'é', '€', 'x'.repeat(513)]) {
    is(
      tryCommand(() => stage.put('a', { value: value as never })),
      'bad-request',
    )
  }
  for (const key of ['', 'x'.repeat(1_001)]) {
    is(
      tryCommand(() => stage.put(key)),
      'bad-request',
    )
  }
  is(
    tryCommand(() => stage.put('a', { ttlMs: Number.NaN })),
    'bad-request',
  )
  equal([stage.keys, stage.state.bytes], [[], 0])
})

test('an import keeps revisions, versions and leases, and compacts everything before it', () => {
  const stage = new Stage()
  stage.put('own')

  const revision = stage.import(['a', 'b'], 300, -7n)
  ok(revision > 310)
  equal([stage.state.compacted, stage.state.intact], [revision, revision])

  const [{ createRevision, modRevision, version, lease } = {}, ...older] = readHistory(stage.state, 'b')
  equal([createRevision, modRevision, version, lease, older], [2, 300, 4, -7n, []])

  // A further part advances by two, so that the revision at which a watch would resume is compacted too.
  is(stage.import(['c'], 300), revision + 2)
  is(stage.submit.keepAlive({ id: -7n, caller: ann }).ttlMs, 10_000)

  stage.submit.revoke({ id: -7n, caller: ann })
  equal(stage.keys, ['c', 'own'])
})

test('an import cannot overwrite a key or a lease, and no key may be newer than its source', () => {
  const stage = new Stage()
  stage.lease('own', 7n, 60_000)

  const attempts = [
    () => stage.import(['a', 'own'], 300),
    () => stage.import(['a'], 300, 7n, 'bob'),
    () => stage.import(['a'], 310),
  ]

  equal(attempts.map(tryCommand), ['revision-mismatch', 'lease-exists', 'bad-request'])
  equal([stage.keys, stage.state.revision], [['own'], 2])
})

test('a sweep keeps an imported key that shares its revision with a dropped change', () => {
  const stage = new Stage()
  const sweep = (): void => {
    for (let count = 0; count < 5; count++) stage.tick()
  }

  stage.put('own')
  stage.put('own')
  stage.submit.compact({ revision: 3 })
  sweep()
  is(stage.state.changes.size, 1)

  stage.import(['a'], 2)
  sweep()
  is([...readHistory(stage.state, 'a')].length, 1)
})

/** Returns the revision of a store from 2026 after it was restored or recovered at each of these times. */
function revisionAfter(timesMs: readonly number[], revision = 1): number {
  const state = {
    ...initialState(),
    settings: defaultSettings,
    revision,
    groupRevision: 1_000 * Date.UTC(2026, 0),
  }

  for (const timeMs of timesMs) {
    jumpIfRecovered(state, {
      revision: 1_000 * timeMs,
      firstRevision: 1_000 * timeMs,
      schedule() {},
    } as never)
  }

  is(state.compacted, state.revision)
  return state.revision
}

test('the revision after a restore exceeds any from earlier restores or recoveries, and has at most 14 digits', () => {
  const timeMs = Date.UTC(2026, 0) + 1_000

  // The target of the jump grows by 25,000 per second. 9e13 stands for an import that has overtaken it.
  for (const revision of [1, 9e13]) {
    ok(
      revisionAfter([timeMs + 2_000], revision) - revisionAfter([timeMs, timeMs + 1_000], revision) >= 25_000,
    )
  }

  // Lua's cjson preserves only 14 digits.
  ok(revisionAfter([Date.UTC(2096, 0)]) < 1e14)
})

test.run()
