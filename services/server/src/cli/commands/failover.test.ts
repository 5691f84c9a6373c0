import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { interleaveUrls } from './failover.ts'

test('one of the first two URLs survives any dead host or link, and no URL is left out', () => {
  /** Names each URL after its node and link, so that 'b1' is link 1 of node b. */
  const createUrls = (node: string, links: number): string[] =>
    Array.from({ length: links }, (_, link) => `${node}${link}`)

  equal(interleaveUrls([createUrls('a', 2), createUrls('b', 2)]), ['a0', 'b1', 'a1', 'b0'])
  equal(interleaveUrls([createUrls('a', 1), [], createUrls('c', 3)]), ['a0', 'c2', 'c0', 'c1'])
  equal(interleaveUrls([]), [])
})

test.run()
