import assert from 'node:assert/strict'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { machine } from './machine.ts'

const hourMs = 3_600_000
const ping = { name: 'ping', cron: '0 * * * *', url: 'http://127.0.0.1:3000' }

test('a job runs when it is due, and never overlaps itself', () => {
  const stage = new MachineStage(machine)
  stage.submit.add(ping)
  assert.deepEqual(stage.effects, [])

  stage.advance(3 * hourMs)
  assert.deepEqual(stage.effects, ['ping'])
})

test('a URL with a password is rejected', () => {
  const stage = new MachineStage(machine)

  for (const url of [
    'http://ann:secret@127.0.0.1',
    'http://secret@127.0.0.1',
    'http:///a:b@host',
    'not a URL',
  ]) {
    assert.throws(() => stage.submit.add({ ...ping, url }), { code: 'InvalidInput' })
  }
  stage.submit.add({ ...ping, url: 'https://host?to=ann@example.org' })
})

test('a removed job no longer runs', () => {
  const stage = new MachineStage(machine)
  stage.submit.add(ping)
  stage.submit.remove('ping')

  stage.advance(hourMs)
  assert.deepEqual(stage.effects, [])
})

test('lowering `historyMax` drops the oldest runs from the history', () => {
  const stage = new MachineStage(machine)
  stage.submit.add(ping)
  for (const result of [200, 201, 202]) {
    stage.advance(hourMs)
    stage.endEffect('ping', { status: 'done', result })
  }

  stage.submit.$settings({ historyMax: 1 })

  const outcomes = [...stage.state.history].map(([, run]) => run.outcome)
  assert.deepEqual(outcomes, [{ status: 'done', result: 202 }])
})

test.run()
