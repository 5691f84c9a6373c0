import { setTimeout as sleep } from 'node:timers/promises'

/** Waits for `condition`, at most until the time limit of the test run. */
export async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await sleep(5)
}
