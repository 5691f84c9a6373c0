// How the service explains an attempt that the group has declared lost.

import { JobClient } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { runKey } from '../machine/state.ts'
import { describeCause } from '../runner/cause.ts'
import { jobService } from './service.ts'

test('a lost run names slow commits as a possible cause, but the state keeps its message', async () => {
  const service = jobService(({ nodeid }) => ({ kinds: nodeid === 3 ? ['command'] : [] }))
  await using group = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 } })
  const token = await group.createToken('ann', { role: 'operator' })
  await using client = new JobClient({ urls: [group.url(1)], token, responseTimeoutMs: 60_000 })
  const { replica, timeline } = group.node(1)

  await client.put('nap', { command: 'sleep 600', whenLost: 'fail' })
  const [id = 0] = (await replica.submit.run({ name: 'nap', by: 'ann' })).runs
  const findRun = () => replica.state.runs.get(runKey(id))
  await waitUntil(() => findRun()?.status === 'running')
  await group.crash(3)
  await waitUntil(() => findRun()?.status === 'lost')

  const storedMessage = findRun()?.message ?? ''
  is(storedMessage, 'Its node was lost or restarted')

  const run = await client.getRun(id)
  const cause = { type: 'job', job: 'nap', on: 'failure', run: id, message: storedMessage, output: '' }
  const messages = [
    run?.message,
    run?.attempts[0]?.message,
    (await client.get('nap'))?.last?.message,
    timeline.since(0).find(({ kind }) => kind === 'run')?.message,
    JSON.stringify(describeCause({ cause } as never, null)),
  ]
  for (const message of messages) match(`${message}`, 'commits were too slow to renew its lease')

  const found = []
  for await (const { id: foundId } of client.runs({ text: 'too slow' })) found.push(foundId)
  equal(found, [id])
})

test.run()
