// A page of a key's history must cost the same, however many pages came before it.

import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { type StoreReplica, store } from '../machine/machine.ts'
import { listHistory } from './pages.ts'

const replica = { history: { id: 'h' } } as StoreReplica
const caller = { name: 'root', hasShare: false }

function createStore(keys: readonly string[]): MachineStage<typeof store> {
  const stage = new MachineStage(store)
  for (const key of keys) {
    stage.submit.put({ key, value: Buffer.from('x'), condition: 'any', ttlMs: null, caller })
  }
  return stage
}

/** Lists the history of the key `a` in pages, and counts the rows that this visits. */
function listInPages({ state }: MachineStage<typeof store>, pageSize: number, cursor?: string) {
  const revisions: number[] = []
  let visits = 0

  for (let length = pageSize; length === pageSize;) {
    length = 0
    for (const entry of listHistory(replica, state, 'a', cursor)) {
      visits += 1
      if (entry === undefined) continue

      cursor = entry[0]
      revisions.push(entry[1]?.revision ?? 0)
      if (++length === pageSize) break
    }
  }
  return { revisions, visits }
}

test('listing a history in pages visits each change about once', () => {
  const stage = createStore(Array(400).fill('a'))

  const { revisions, visits } = listInPages(stage, 10)

  equal(revisions, listInPages(stage, 1000).revisions)
  equal(revisions.length, 400)
  ok(visits <= 1.25 * 400, `It took ${visits} visits`)
})

test('a cursor at a revision that did not change the key continues below that revision', () => {
  equal(listInPages(createStore(['a', 'a', 'b', 'a']), 10, '4.h').revisions, [3, 2])
})

test('a compaction between two pages ends the history at its revision', () => {
  const stage = createStore(Array(6).fill('a'))

  stage.submit.compact({ revision: 4 })

  equal(listInPages(stage, 10, '6.h').revisions, [5, 4])
  equal(listInPages(stage, 10, '4.h').revisions, [])
  equal(listInPages(stage, 10, '3.h').revisions, [])
})

test.run()
