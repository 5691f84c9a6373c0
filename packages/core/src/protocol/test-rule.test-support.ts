// Tests of a rule: a scenario succeeds with the rule, and fails with a seeded fault that breaks the rule.

import type { Test } from 'uvu'
import { assertNoticed } from '../../seeded-faults/assert-noticed.ts'
import type { SeededFault } from '../../seeded-faults/catalogue.ts'
import { importFaulty } from '../../seeded-faults/faulty-copy.ts'
import type { Protocol } from './ensemble.test-support.ts'

/**
 * `scenario` runs an ensemble with the given protocol. Without an argument, it uses the product's protocol.
 */
export function testRule(
  test: Test,
  name: string,
  fault: SeededFault,
  scenario: (protocol?: Protocol) => void,
): void {
  test(name, () => scenario())

  test(`… which fails with the seeded fault '${fault}'`, async () => {
    const protocol = await importFaulty(fault, 'protocol/engine.ts')
    await assertNoticed(fault, () => scenario(protocol))
  })
}
