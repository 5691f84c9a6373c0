// Attacks every route in the OpenAPI document: without a token, pipelined, without reading, and slowly. A well-behaved
// client must get its answers meanwhile. `npm run bench -- siege` shows how long it waits.

import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { attacks, Siege } from '../../../../test/support/siege/siege.ts'
import { until } from '../program.test-support.ts'

const growthMbMax = 200

const test = suite('sweep of attacks')
let siege: Siege

test.before(async () => {
  siege = await Siege.open()
})
test.after(() => siege[Symbol.asyncDispose]())

test(`no attack lets the memory of a node grow by ${growthMbMax} MB`, async () => {
  const refused: string[] = []
  let targets = 0
  for await (const target of siege.listTargets()) {
    targets += 1
    for (const [name, attack] of Object.entries(attacks)) {
      const { growthMb, statuses } = await siege.run(attack, target)
      ok(growthMb < growthMbMax, `${target.title}, ${name}: the node has grown by ${Math.round(growthMb)} MB`)
      if (name === 'unread' && target.title.startsWith('GET /') && !statuses.has(200))
        refused.push(target.title)
    }
  }
  ok(targets > 70, `There were only ${targets} targets`)
  // The group has no authority at that time.
  const expected = ['GET /tls/ca']
  equal(refused, expected, 'These reads have not reached the state. Add values for them to `adjustments`')
})

test('the node keeps nothing for the attackers once they have gone', () =>
  until(async () => {
    const metrics = await siege.ask('GET', '/metrics')
    return ['backlog_bytes', 'polls'].every((name) => metrics.includes(`\nquorate_${name} 0\n`))
  }))

test.run()
