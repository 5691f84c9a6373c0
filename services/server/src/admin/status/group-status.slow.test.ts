import { test } from 'uvu'
import { match } from 'uvu/assert'
import { openCounters } from '../../counter.test-support.ts'

test("a node that rejoins the majority immediately lists the group's problems", async () => {
  await using group = await openCounters()
  const { app, replica, service } = group.node(3)
  const lost = replica.once('no-quorum')

  group.network.partition([[1, 2], [3]])
  await lost
  service.addProblems(() => (service.state.value > 0 ? [{ code: 'used', message: '', hint: '' }] : []))
  await group.node(1).replica.submit.add(1)

  const joined = replica.once('quorum')
  group.network.heal()
  await joined
  await replica.barrier()

  match((await app.inject('/queries/admin/status')).body, '"code":"used"')
})

test.run()
