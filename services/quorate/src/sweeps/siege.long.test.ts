// Attacks every route in the OpenAPI document, and every method of etcd: without a token, many at once, without reading,
// and slowly. It also floods the node with frames of HTTP/2. A well-behaved client must get its answers meanwhile.
// `npm run bench -- siege` shows how long it waits.

import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { Siege } from '../../../../test/support/siege/siege.ts'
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
  let rounds = 0
  for await (const { title, name, attack } of siege.listRounds()) {
    rounds += 1
    const { growthMb, statuses } = await siege.run(attack)
    ok(growthMb < growthMbMax, `${title}, ${name}: the node has grown by ${Math.round(growthMb)} MB`)
    if (name === 'unread' && title.startsWith('GET /') && !statuses.has(200)) refused.push(title)
  }
  ok(rounds > 500, `There were only ${rounds} attacks`)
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
