import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { NodeUrls } from './node-urls.ts'

/** Returns a status from `sender`, in which nodes 1, 2 and so on have these URLs. */
function createStatus(sender: number, ...urls: (string | null)[]) {
  return {
    node: sender,
    nodes: urls.map((url, index) => ({ node: index + 1, url, state: 'ready' as const })),
  }
}

test('a status without URLs does not erase the known ones', () => {
  const urls = new NodeUrls('a', ['a', 'b', 'c'])
  const status = createStatus(2, null, null, null)

  urls.record(status, 'b')

  equal(urls.listFallbacks(status), ['a', 'c'])
})

test('a node that has left the group gets no more requests', () => {
  const urls = new NodeUrls('a', [])
  urls.record(createStatus(1, 'a', 'b', 'c'), 'a')

  equal(urls.listFallbacks(createStatus(1, 'a', 'b')), ['b'])
})

test('the page returns to its first node through the address that the user opened', () => {
  const urls = new NodeUrls('tunnel', [])

  urls.record(createStatus(1, 'a', 'b'), 'tunnel')
  urls.record(createStatus(2, 'a', 'b'), 'b')

  is(urls.find(1), 'tunnel')
})

test.run()
