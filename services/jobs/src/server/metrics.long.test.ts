// Per-job metrics.

import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { measuredJobsMax } from './metrics.ts'
import { type Context, headers, openJobs } from './service.test-support.ts'

const test = suite<Context>('per-job metrics')
test.before(async (context) => void Object.assign(context, await openJobs({ insecure: false })))

test.after(async ({ client, outsider, group }) => {
  await client.close()
  await outsider.close()
  await group.close()
})

/** Returns the values of /metrics/jobs by series, without the prefix `quorate_`. */
async function scrape({ group }: Context, { authorization } = headers): Promise<Record<string, number>> {
  const { app, service } = group.node(1)
  await service.barrier()
  const { body } = await app.inject({ url: '/metrics/jobs', headers: { authorization } })
  return Object.fromEntries(
    [...body.matchAll(/^quorate_(\S+) (.*)/gm)].map(([, name, value]) => [name, Number(value)]),
  )
}

test('each job reports the time of its last success and the duration of its last run', async (context) => {
  const { client } = context
  await client.put('shop/report', { command: 'sleep 0.05' })
  await client.put('bank/audit', { command: 'true' })

  const [id = 0] = await client.run('shop/report')
  for await (const _ of client.follow(id));
  const { startedMs = null, endedMs = null } = (await client.getRun(id)) ?? {}

  ok(startedMs !== null && endedMs !== null)
  equal(await scrape(context), {
    'job_last_success_timestamp_seconds{job_name="bank/audit"}': 0,
    'job_last_success_timestamp_seconds{job_name="shop/report"}': endedMs / 1000,
    'job_last_duration_seconds{job_name="shop/report"}': (endedMs - startedMs) / 1000,
    jobs_unmeasured: 0,
  })
})

test("job names are visible only with a token, and only under that token's prefixes", async (context) => {
  const { group } = context

  const token = await group.createToken('bank', { role: 'reader', prefixes: { jobs: ['bank/'] } })
  equal(await scrape(context, { authorization: `Bearer ${token}` }), {
    'job_last_success_timestamp_seconds{job_name="bank/audit"}': 0,
    jobs_unmeasured: 0,
  })

  const { app } = group.node(1)
  is((await app.inject('/metrics/jobs')).statusCode, 401)
  is(/bank|shop/.test((await app.inject('/metrics')).body), false)
})

test('jobs beyond the limit are only counted', async (context) => {
  for (let count = 0; count < measuredJobsMax; count += 20) {
    await Promise.all(
      Array.from({ length: 20 }, (_, index) => context.client.put(`a/${count + index}`, { command: 'true' })),
    )
  }

  const { jobs_unmeasured: unmeasured, ...series } = await scrape(context)

  // The two jobs from the first test sort after `a/`, so they are the ones beyond the limit.
  equal([unmeasured, Object.keys(series).length], [2, measuredJobsMax])
})

test.run()
