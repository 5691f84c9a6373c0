import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { MachineStage, runSimulation } from '@quorate/testkit'
import { machine, service } from './service.ts'

test('the value never falls below zero', () => {
  const stage = new MachineStage(machine)
  stage.submit.add(2)
  assert.throws(() => stage.submit.add(-3), { code: 'negative' })
  assert.equal(stage.state.value, 2)
})

test('the value survives the crash of a node', async () => {
  await using group = await DevGroup.open(service, { log: null })
  await using client = connect<typeof service>([group.url(1), group.url(2), group.url(3)])
  await client.submit.add(5)
  await group.crash(1)
  assert.equal(await client.query.value(), 5)
})

test('the value stays at zero or above under random faults', { timeout: 300_000 }, async () => {
  await runSimulation(new URL('simulation.ts', import.meta.url), { seeds: 3 })
})
