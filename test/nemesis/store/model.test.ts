import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { type Request, Timeline } from './model.ts'

test('a request for one key does not see a longer key that starts with it', () => {
  // The store starts at revision 1, and this put makes revision 2.
  const timeline = new Timeline(1)
  timeline.append({ type: 'put', id: 1, key: 'k/841' })

  const transaction = { type: 'transaction', id: 2, key: 'k/84', puts: ['a'], deletedPrefix: 'b' } as const
  const cases: [Request, hasChanged: boolean][] = [
    // A missing key has a `modRevision` of 0, so only the second comparison is true.
    [{ ...transaction, modRevision: 1 }, false],
    [{ ...transaction, modRevision: 0 }, true],
    [{ type: 'put', id: 2, key: 'k/84' }, true],
    [{ type: 'expire', id: -2, key: 'k/84' }, false],
  ]

  for (const [request, hasChanged] of cases) {
    equal(timeline.respond(request, 2), { revision: hasChanged ? 3 : 2, hasChanged, keys: [] })
  }
})

test.run()
