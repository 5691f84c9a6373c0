import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertNoticed } from './assert-noticed.ts'

const verdict = (scenario: () => unknown): Promise<string> =>
  assertNoticed('fault', scenario).then(
    () => 'noticed',
    ({ name }: Error) => name,
  )

test('only a failed assertion counts as noticing a seeded fault', async () => {
  const scenarios = [() => assert.is(1, 2), () => {}, () => new Array(0.5)]
  assert.equal(await Promise.all(scenarios.map(verdict)), ['noticed', 'Assertion', 'RangeError'])
})

test.run()
