import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { reasonOf, stackOf } from './thrown.ts'

const connectError = new AggregateError([new Error('refused ::1'), new Error('refused 127.0.0.1')])
const cyclic = new Error('again')
cyclic.cause = cyclic
const revoked = Proxy.revocable({}, {})
revoked.revoke()
const suppressed = new SuppressedError(new Error('close failed'), new Error('no paper'), 'Suppressed')

const reasons: readonly (readonly [thrown: unknown, reason: string])[] = [
  [connectError, 'refused ::1, refused 127.0.0.1'],
  [new TypeError('fetch failed', { cause: connectError }), 'fetch failed: refused ::1, refused 127.0.0.1'],
  [new Error('Cannot print (no paper)', { cause: new Error('no paper') }), 'Cannot print (no paper)'],
  [suppressed, 'no paper, close failed'],
  [new SuppressedError('disk full', suppressed), 'no paper, close failed, disk full'],
  [new Error('Cannot print', { cause: suppressed }), 'Cannot print: no paper, close failed'],
  [new RangeError(), 'RangeError'],
  [cyclic, 'again'],
  ['a string', 'a string'],
  [undefined, 'undefined'],
  [Symbol('odd'), 'Symbol(odd)'],
  [Object.assign(Object.create(null), { status: 404 }), '{"status":404}'],
  [revoked.proxy, 'The thrown value cannot be read. Throw an Error'],
]

for (const [thrown, reason] of reasons) {
  test(`a thrown value has the reason: ${reason}`, () => {
    is(reasonOf(thrown), reason)
    // A stack trace lists causes separately, so only the end of the reason is sure to appear in it.
    match(stackOf(thrown), reason.slice(-9))
  })
}

test('the stack trace includes the stack traces of all causes', () => {
  const stack = stackOf(new TypeError('fetch failed', { cause: connectError }))
  match(stack, /^TypeError: fetch failed\n +at .*Caused by: AggregateError.*::1\n +at .*127.0.0.1\n +at /s)
})

test.run()
