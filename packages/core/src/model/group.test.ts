import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { QuorateError } from '../errors.ts'
import { checkGroupName } from './group.ts'

test('a group name has 1 to 127 bytes of UTF-8 without NUL', () => {
  for (const group of ['a', 'ä'.repeat(63), 'x'.repeat(127)]) assert.is(checkGroupName(group), group)
})

const invalidNames: readonly [description: string, group: unknown, message: RegExp][] = [
  ['a number', 5, /group must be a string, .* \(got 5\)/],
  ['undefined', undefined, /group must be a string, .* \(got undefined\)/],
  ['an empty name', '', /is empty/],
  ['a name of 128 bytes', 'ä'.repeat(64), /at most 127 bytes \(got 128\)/],
  ['a name with a NUL', 'a\0b', /must not contain a NUL byte: "a\\u0000b"/],
]

for (const [description, group, message] of invalidNames) {
  test(`${description} is rejected as a group name`, () => {
    try {
      checkGroupName(group as string)
    } catch (error) {
      assert.instance(error, QuorateError)
      assert.is((error as QuorateError).code, 'BadOption')
      assert.match((error as QuorateError).message, message)
      return
    }

    assert.unreachable('it was accepted')
  })
}

test.run()
