// A node sends a run to an application, and then crashes or shuts down. After a crash, the run begins again only when
// the node's lease has expired.

import { once } from 'node:events'
import type { Work } from '@quorate/client'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { type Context, openJobs } from '../server/service.test-support.ts'

const ends = {
  crashes: (group: Context['group'], nodeid: number) => group.crash(nodeid),
  'shuts down': (group: Context['group'], nodeid: number) => group.node(nodeid).close(),
}

for (const [how, end] of Object.entries(ends))
  test(`after a node ${how}, the application's handler is aborted before the run begins again`, async () => {
    const { client, stranger, group } = await openJobs()
    const stop = new AbortController()
    const steps: string[] = []
    const begun: Work[] = []
    let report = (): void => {}
    const reported = new Promise<void>((resolve) => {
      report = resolve
    })
    const working = client.work(
      {
        async report(work) {
          begun.push(work)
          steps.push(`attempt ${work.attempt} begins`)
          if (work.attempt > 1) return report()
          const { node } = (await client.getRun(work.run)) ?? {}
          void end(group, node as number)
          await once(work.signal, 'abort')
          steps.push(work.signal.reason.message)
        },
      },
      stop.signal,
    )
    await client.put('report', { handler: 'report' })
    await client.run('report')
    await reported
    const lost = 'The node that sent this run does not respond'
    equal(steps, ['attempt 1 begins', lost, 'attempt 2 begins'])
    const [first, second] = begun
    ok((second?.token ?? 0) > (first?.token ?? 0))
    stop.abort()
    await working
    await Promise.all([client.close(), stranger.close()])
    await group.close()
  })

test.run()
