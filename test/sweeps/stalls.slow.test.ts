// The cases take minutes, so only `test:long` runs them. This test lets `.ci/run` notice a new route that
// has none.

import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { listKindsWithoutCase } from './stalls.test-support.ts'

test('each kind of stream and wait has a case', async () => {
  equal(await listKindsWithoutCase(), [], 'Add a case or an exemption to stall-cases.test-support.ts')
})

test.run()
