import { Assertion, unreachable } from 'uvu/assert'

/**
 * Checks that an assertion of `scenario` fails. Any other error only shows that the fault or the scenario is
 * broken.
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
