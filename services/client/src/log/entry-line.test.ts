import { test } from 'uvu'
import { is } from 'uvu/assert'
import type { LogRecord } from '../types.ts'
import { formatEntryLine } from './entry-line.ts'

const format = (
  service: string | null,
  name: string,
  input: unknown,
  overrides: Partial<LogRecord> = {},
): string =>
  formatEntryLine({
    index: 1,
    place: 0,
    timeMs: 0,
    kind: 'command',
    node: 1,
    outcome: 'done',
    detail: null,
    service,
    name,
    input,
    ...overrides,
  })

const toBytes = (text: string) => ({ $bytes: Buffer.from(text).toString('hex') })
const caller = { name: 'ann', hasShare: false }

test('keys and values appear as text, and binary values in hex', () => {
  const key = Buffer.from('größe').toString('latin1')
  is(
    format('store', 'put', { key, value: toBytes('a\nb'), ttlMs: 5_000, caller }),
    'put größe = a b for 5s by ann',
  )

  const success = [
    { type: 'put', key: 'pod', value: toBytes('k8s\0') },
    { type: 'delete', range: { from: 'old/', below: 'old0' } },
    { $more: 3 },
  ]
  is(
    format('store', 'transact', { comparisons: [{}], success, caller }),
    'transact put pod = 0x6b387300, delete old/… (conditional) by ann',
  )
})

test('locks, runs and membership changes are named', () => {
  const wants = [
    { lock: 'a', mode: 'exclusive' },
    { lock: 'b', mode: 'shared' },
  ]
  is(format('locks', 'acquire', { session: 'ann:1', id: '1', wants }), 'acquire a, b (shared) for ann:1')
  is(format('locks', 'keepAlive', [`ann:${'bc43'.repeat(8)}`, 'bob:1']), 'keepAlive ann:bc43…, bob:1')
  is(format('locks', 'closeSession', `ann:${'bc43'.repeat(8)}`), 'closeSession ann:bc43…')

  const finishedRun = [
    { run: 7, job: 'backup', spec: {} },
    { status: 'done', result: { ok: false } },
  ]
  is(format('jobs', 'attempt', finishedRun, { kind: 'effect' }), 'attempt run 7 of backup → failed')

  const change = { joined: [], left: [{ nodeid: 3 }], members: [{ nodeid: 1 }, { nodeid: 2 }] }
  is(format(null, 'onMembership', change, { kind: 'membership' }), 'onMembership left: 3; members: 1, 2')
})

test("a user's command shows its fields, and why it was rejected", () => {
  const input = { name: 'lab', range: { first: 0, tags: ['a', 'b'] }, hook: null }
  is(
    format(null, 'createPool', input, { outcome: 'rejected', detail: { code: 'exists' } }),
    'createPool name=lab range.first=0 range.tags=a, b (rejected: exists)',
  )
})

test('a truncated value appears as text, even if it ends within a character', () => {
  const value = { $bytes: `${toBytes('thé é').$bytes.slice(0, -1)}…` }
  is(format('store', 'put', { key: 'tea', value }), 'put tea = thé …')
})

test("the author is the entry's caller, and never an input of a user's service", () => {
  is(format(null, 'vote', { by: 'mallory' }, { caller: 'user:eve' }), 'vote by=mallory by user:eve')
  is(format(null, 'vote', { by: 'mallory' }), 'vote by=mallory')
  is(format('locks', 'release', { id: '1' }, { caller: 'anybody' }), 'release request 1')
})

test('an input of any shape can be formatted', () => {
  for (const input of [null, 7, [[]], { key: { toString: 1 }, success: [null], wants: 'x', value: [] }]) {
    for (const [service, name] of [
      ['store', 'put'],
      ['store', 'transact'],
      ['locks', 'acquire'],
    ] as const) {
      is(format(service, name, input).startsWith(name), true)
    }
  }
})

test.run()
