import { Assertion, unreachable } from 'uvu/assert'

/**
 * Runs a test scenario against code with a seeded fault (a deliberate bug), and expects one of its assertions
 * to fail. Any other error is rethrown, because it only shows that the fault or the scenario is broken.
 */
export async function assertNoticed(fault: string, scenario: () => unknown): Promise<void> {
  try {
    await scenario()
  } catch (error) {
    if (error instanceof Assertion) return
    throw error
  }

  unreachable(`The scenario does not notice the seeded fault '${fault}'`)
}
