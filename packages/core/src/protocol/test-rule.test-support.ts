// Tests of a rule: a scenario succeeds with the rule, and fails with a seeded fault that breaks the rule.

import type { Test } from 'uvu'
import { assertNoticed } from '../../seeded-faults/assert-noticed.ts'
import type { SeededFault } from '../../seeded-faults/catalogue.ts'
import { importFaulty } from '../../seeded-faults/faulty-copy.ts'
import type { Protocol } from './ensemble.test-support.ts'

/**
 * Adds two tests. The first calls `scenario` without an argument, which selects the real protocol, and must
 * pass. The second passes it a copy of the protocol with the fault, and expects it to fail.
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
