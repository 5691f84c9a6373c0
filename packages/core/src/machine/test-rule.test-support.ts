// Tests of a rule that the replicated state implements. See also protocol/test-rule.test-support.ts.

import type { Test } from 'uvu'
import { assertNoticed } from '../../seeded-faults/assert-noticed.ts'
import type { SeededFault } from '../../seeded-faults/catalogue.ts'
import { importFaulty } from '../../seeded-faults/faulty-copy.ts'
import { ReplicatedState } from './state/replicated-state.ts'

/**
 * Adds two tests: `scenario` must pass with the real class, and fail with a copy that has the seeded fault.
 * The second test proves that the scenario depends on the rule.
 */
export function testRule(
  test: Test,
  name: string,
  fault: SeededFault,
  scenario: (State: typeof ReplicatedState) => void,
): void {
  test(name, () => scenario(ReplicatedState))

  test(`… which fails with the seeded fault '${fault}'`, async () => {
    const faulty = await importFaulty(fault, 'machine/state/replicated-state.ts')
    await assertNoticed(fault, () => scenario(faulty.ReplicatedState))
  })
}
