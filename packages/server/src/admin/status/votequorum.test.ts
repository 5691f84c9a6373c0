import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { findPairProblems } from './votequorum.ts'

const none = { model: undefined, votes: undefined }
const ffsplit = { model: 'net', votes: 1 }

for (const [settings, expected] of [
  [{ device: none }, []],
  [{ device: none, twoNode: true }, []],
  [{ device: none, twoNode: true, waitForAll: false }, ['wait_for_all: 1']],
  [{ device: none, autoTieBreaker: true }, ['wait_for_all: 1']],
  [{ device: ffsplit }, ['wait_for_all: 1', 'expected_votes: 3']],
  [{ device: ffsplit, waitForAll: true }, ['expected_votes: 3']],
  [{ device: ffsplit, waitForAll: true, expectedVotes: 3 }, []],
  [{ device: { model: 'net', votes: undefined }, waitForAll: true }, []],
] as const)
  test(`two hosts with ${JSON.stringify(settings)} lack ${expected.join(' and ') || 'nothing'}`, () => {
    const advised = [...findPairProblems(settings)].flatMap(({ hint }) => hint.match(/\w+: \d/g))
    equal(advised, expected)
  })

test.run()
