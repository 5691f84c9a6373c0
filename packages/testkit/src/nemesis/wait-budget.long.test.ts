import { test } from 'uvu'
import { instance, is, match, not, ok } from 'uvu/assert'
import { NotJudged, readCpuWaits, WaitBudget } from './wait-budget.ts'

interface Second {
  readonly ringId?: string

  /** Share of the second that one process waits for a CPU. */
  readonly busy?: number
}

/** Simulates a wait second by second under these conditions. Returns when and with which error it failed. */
function simulateWait(
  conditions: (second: number) => Second,
  timeoutMs = 60_000,
): { readonly afterS: number; readonly error: Error } {
  const budget = new WaitBudget({ what: 'a commit', timeoutMs, seen: () => 'Nothing moves.' })
  let waitedMs = 0

  for (let afterS = 0; afterS < 1000; afterS++) {
    const { ringId, busy = 0 } = conditions(afterS)
    waitedMs += 1000 * busy

    try {
      budget.spend({
        atMs: 1000 * afterS,
        ringId,
        // Two processes with arbitrary ids, of which only the first ever waits.
        waitedMs: new Map([
          [7, waitedMs],
          [8, 0],
        ]),
      })
    } catch (error) {
      return { afterS, error: error as Error }
    }
  }

  throw new Error('The wait did not end within 1,000 s.')
}

test('on an idle host, a stuck group is reported after the timeout', () => {
  const { afterS, error } = simulateWait(() => ({ ringId: '1.4' }))

  is(afterS, 60)
  not.instance(error, NotJudged)
  match(error.message, /^Waited 1m for a commit\. Time in which .+ is not included\.\nNothing moves\.$/)
})

test('a stuck group is reported within 180 s, even if the timeout is longer', () => {
  const { error } = simulateWait(() => ({ ringId: '1.4' }), 300_000)

  // A timeout is capped at 90 % of the overall limit of 180 s.
  match(error.message, /^Waited 2m 42s for a commit\. Time in which .+ is not included\.\n/)
})

test('a stuck group is reported later if the host was busy for half of the time', () => {
  const { afterS, error } = simulateWait(() => ({ ringId: '1.4', busy: 0.5 }))
  is(afterS, 120)
  not.instance(error, NotJudged)
})

test('time does not count while Corosync changes its ring', () => {
  const { afterS } = simulateWait((second) => ({ ringId: second < 50 ? `1.${second}` : '1.50' }))

  // The timeout of 60 s starts to run after 50 s of ring changes.
  is(afterS, 110)
})

test('a busy host is not a violation, and the error says how long it was busy', () => {
  for (const ringId of ['1.4', undefined]) {
    const { afterS, error } = simulateWait(() => ({ ...(ringId !== undefined && { ringId }), busy: 0.9 }))

    is(afterS, 180)
    instance(error, NotJudged)
    match(error.message, /^Liveness was not judged: the host was busy for 2m 42s of the 3m spent/)
  }
})

test('it is a violation if Corosync forms no ring on an idle host', () => {
  const { afterS, error } = simulateWait(() => ({}))

  is(afterS, 180)
  not.instance(error, NotJudged)
  match(error.message, /Corosync had no lasting ring/)
})

test('readCpuWaits returns how long each process has waited, and omits processes that have exited', () => {
  // No process has the id 2 ** 30.
  const waits = readCpuWaits([process.pid, 2 ** 30, undefined])
  is(waits.size, 1)
  ok((waits.get(process.pid) ?? -1) >= 0)
})

test.run()
