// Each test breaks one guarantee in an otherwise correct history. The verdict must name the violation.

import { test } from 'uvu'
import { equal, match } from 'uvu/assert'
import type { Event, KeyValue, Request, StoreResponse } from './model.ts'
import { checkStore, type RecordedWatch, type StoreOperation } from './verdict.ts'

const a1: KeyValue = { key: 'a/1', value: 1, createRevision: 2, modRevision: 2, version: 1 }
const b1: KeyValue = { key: 'b/1', value: 2, createRevision: 3, modRevision: 3, version: 1 }
const b2: KeyValue = { key: 'b/1', value: 3, createRevision: 3, modRevision: 4, version: 2 }

const created: Event = { revision: 2, key: 'a/1', after: a1, before: null }
const deleted: Event = { revision: 3, key: 'a/1', after: null, before: a1 }
const moved: Event = { revision: 3, key: 'b/1', after: b1, before: null }
const replaced: Event = { revision: 4, key: 'b/1', after: b2, before: b1 }

const move = {
  type: 'transaction',
  id: 2,
  key: 'a/1',
  modRevision: 2,
  puts: ['b/1'],
  deletedPrefix: 'a/',
} as const

/** Without a response, the operation's outcome is unknown. */
const record = (invokedAt: number, request: Request, response?: StoreResponse): StoreOperation => ({
  client: '1',
  request,
  invokedAt,
  outcome: response === undefined ? null : { response, returnedAt: invokedAt + 1 },
})

const read = (invokedAt: number, revision: number, keys: KeyValue[]): StoreOperation =>
  record(invokedAt, { type: 'range', prefix: '' }, { revision, hasChanged: false, keys })

/**
 * Revision 2 creates a/1, revision 3 moves it to b/1, and revision 4 replaces b/1. Requests 4 and 5 have no
 * effect.
 */
const history = [
  record(10, { type: 'put', id: 1, key: 'a/1' }, { revision: 2, hasChanged: true, keys: [] }),
  record(20, move),
  record(30, { type: 'put', id: 3, key: 'b/1' }, { revision: 4, hasChanged: true, keys: [b1] }),
  record(40, { ...move, id: 4 }, { revision: 4, hasChanged: false, keys: [] }),
  record(50, { type: 'put', id: 5, key: 'a/1' }),
  record(60, { type: 'range', prefix: 'a/', revision: 2 }, { revision: 4, hasChanged: false, keys: [a1] }),
  read(70, 4, [b2]),
]

/** Each response is either a batch of events, or the revision of a progress notification. */
const watch = (from: number, ...responses: RecordedWatch['responses']): RecordedWatch => ({
  name: 'w',
  prefix: '',
  from,
  responses,
})
const complete = watch(1, [created], 2, [deleted, moved, replaced], 4)

test('a correct history has no violation', () => {
  equal(
    checkStore(history, [complete, watch(4, 3, [replaced]), { ...watch(1, 2, [moved]), prefix: 'b/' }]),
    [],
  )
})

const wrongWatches: readonly (readonly [RecordedWatch, RegExp])[] = [
  [watch(1, [created], [moved, deleted]), /changed the order/],
  [watch(1, [created], [created]), /repeated an event/],
  [watch(1, [created], [deleted], [moved]), /split revision 3/],
  [watch(1, [created], [replaced]), /left out an event/],
  [watch(3, [replaced]), /from revision 3 has left out/],
  [watch(3, [created]), /from revision 3 has repeated/],
  [watch(4, [{ ...replaced, before: null }]), /wrong previous value/],
  [watch(4, [{ ...replaced, after: { ...b2, version: 1 } }]), /wrong value/],
  [watch(1, [created], 3), /progress up to revision 3/],
  [
    watch(5, [{ ...replaced, revision: 5, after: { ...b2, modRevision: 5 } }]),
    /Revisions 4 and 5 both come from/,
  ],
  [
    watch(5, [{ ...replaced, revision: 5, after: { ...b2, modRevision: 5, value: 4 } }]),
    /comparison was false/,
  ],
  [watch(4, [{ ...replaced, after: { ...b2, value: 9 } }]), /no client has sent/],
]

test('a watch that breaks a guarantee is a violation', () => {
  for (const [wrong, message] of wrongWatches) match(checkStore(history, [complete, wrong]).join(), message)
})

test('a response that is not linearizable is a violation', () => {
  const put = (revision: number): StoreOperation =>
    record(80, { type: 'put', id: 6, key: 'a/1' }, { revision, hasChanged: true, keys: [] })

  for (const [wrong, message] of [
    [read(80, 2, [a1]), /had returned before the first started/],
    [read(0, 2, [a1]), /had returned before the first started/],
    [read(80, 4, [b1]), /this result is impossible/],
    [read(80, 5, [b2]), /this result is impossible/],
    [put(4), /Revision 4 comes from .*, and from/],
    [put(6), /has shown revision 5/],
  ] as const) {
    match(checkStore([...history, wrong], [complete]).join(), message)
  }
})

test('a lease that expires early is a violation', () => {
  const leased = { ...a1, key: 'k/leased/1.' }
  const { key } = leased
  const expiringAt = (endsAt: number): StoreOperation[] => [
    record(10, { type: 'put', id: 1, key, lease: '7' }, { revision: 2, hasChanged: true, keys: [] }),
    record(endsAt, { type: 'expire', id: -1, key }),
    read(50, 3, []),
  ]
  const seen = watch(3, [{ revision: 3, key, after: null, before: leased }])

  // The read at time 50 finds the key gone, which is only correct if the lease could expire before then.
  equal(checkStore(expiringAt(40), [seen]), [])
  match(checkStore(expiringAt(60), [seen]).join(), 'expire')
})

test.run()
