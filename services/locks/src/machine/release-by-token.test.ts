import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { ask, exclusive, isRejected, shared, stageOf } from './stage.test-support.ts'

const by = 'root'

test('a release by token takes the lock from the holder with that token', () => {
  const stage = stageOf('ann')
  ask(stage, 'ann', exclusive('x'))

  equal(stage.submit.forceReleaseByToken({ lock: 'x', token: stage.state.lastToken, by }), { requests: 1 })

  is(stage.state.holders.size, 0)
  is(stage.state.audit.last()?.[1].action, 'force-release')
})

test('a release by token changes nothing if the lock has changed hands', () => {
  const stage = stageOf('ann', 'bob')
  ask(stage, 'ann', exclusive('x'))
  const token = stage.state.lastToken
  ask(stage, 'bob', exclusive('x'))
  stage.submit.release({ session: 'ann', id: 'ann' })

  isRejected(() => stage.submit.forceReleaseByToken({ lock: 'x', token, by }), 'not-holder')

  equal([stage.state.holders.size, stage.state.audit.size], [1, 0])
})

test('a shared lock is released only with the token of its latest holder', () => {
  const stage = stageOf('ann', 'bob')
  ask(stage, 'bob', shared('x'))
  const earlierToken = stage.state.lastToken
  ask(stage, 'ann', shared('x'))
  const token = stage.state.lastToken
  ask(stage, 'ann', exclusive('x/other'), { id: 'other' })

  isRejected(() => stage.submit.forceReleaseByToken({ lock: 'x', token: earlierToken, by }), 'not-holder')
  equal(stage.submit.forceReleaseByToken({ lock: 'x', token, by }), { requests: 2 })
})

test('a release by token fails if nobody holds the lock', () => {
  isRejected(() => stageOf().submit.forceReleaseByToken({ lock: 'x', token: 1, by }), 'no-lock')
})

test.run()
