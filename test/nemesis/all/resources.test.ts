import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { Resources, steadyNode } from './resources.ts'

/**
 * Returns whether the heap goal is checked, and whether it is missed. The code size and another node's heap
 * always grow fast.
 */
function checkGrowth(minutes: number, heapMbAt: (minute: number) => number): [boolean, boolean] {
  const resources = new Resources()

  for (let minute = 0; minute <= minutes; minute += 0.25) {
    const add = (node: number, heapMb: number): void =>
      resources.add(
        minute * 60_000,
        node,
        { heap: (heapMb + minute) * 1e6, code: minute * 1e6, resident: 0, files: 0, pid: node },
        0,
      )

    // The heap also rises and falls with each round.
    add(steadyNode, heapMbAt(minute) + (minute % 3))
    add(steadyNode + 1, minute)
  }

  return [resources.heapMbPerMinute !== null, resources.checkHeapGrowth(minutes * 60_000).isViolation]
}

test('a heap that grows by more than 0.1 MB a minute misses the goal', () => {
  equal(
    checkGrowth(120, (minute) => 0.11 * minute),
    [true, true],
  )
  equal(
    checkGrowth(120, (minute) => 0.09 * minute),
    [true, false],
  )
})

test('growth in the first 30 minutes does not count', () => {
  equal(
    checkGrowth(50, (minute) => Math.min(minute, 30)),
    [true, false],
  )
  // Five minutes after the warm-up are too few for a trend, so the goal is not checked.
  equal(
    checkGrowth(35, (minute) => minute),
    [false, false],
  )
})

test('the goal is missed if the steady node falls silent, or is restarted', () => {
  const resources = new Resources()
  const add = (minute: number, pid: number): void =>
    resources.add(minute * 60_000, steadyNode, { heap: 0, code: 0, resident: 0, files: 0, pid }, 0)
  const isMissed = (minute: number): boolean => resources.checkHeapGrowth(minute * 60_000).isViolation

  add(10, 1)
  // The only sample is from minute 10, so by minute 120 the node has fallen silent.
  equal([isMissed(11), isMissed(120)], [false, true])

  // A new pid means that the node was restarted.
  add(11, 2)
  equal(isMissed(11), true)
})

test.run()
