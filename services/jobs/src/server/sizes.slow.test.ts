// The routes of the job service accept everything that its settings and its client allow.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { type Context, openJobs } from './service.test-support.ts'

const test = suite<Context>('sizes of jobs')

test.before(async (context) => void Object.assign(context, await openJobs()))

test.after(async ({ group, client, outsider }) => {
  await Promise.all([client.close(), outsider.close()])
  await group.close()
})

/** Runs a job with the handler `task`, and returns its finished run. */
async function runOnce({ client }: Context, job: string, task: Parameters<typeof client.work>[0][string]) {
  const stop = new AbortController()
  const working = client.work({ task }, { signal: stop.signal })

  try {
    const [id = 0] = await client.run(job)
    await waitUntil(async () => !['waiting', 'running'].includes(`${(await client.getRun(id))?.status}`))
    return await client.getRun(id)
  } finally {
    stop.abort()
    await working
  }
}

test('a job just below jobSizeMax reaches its handler, even with three bytes for each character', async (context) => {
  const spec = { handler: 'task', input: '€'.repeat(99_900) }
  let received = ''

  await context.client.checkChange('large', spec)
  await context.client.put('large', spec)
  await runOnce(context, 'large', ({ input }) => {
    received = input
  })

  is(received === spec.input, true)
})

test('a larger job is rejected by the setting, and not by the route', async ({ client }) => {
  const error = await client
    .put('huge', { handler: 'task', input: '€'.repeat(1_000_000) })
    .catch((thrown) => thrown)

  is(error.code, 'full')
})

test('a run can report its longest output and message, even if JSON must escape each character', async (context) => {
  const message = '\x01'.repeat(1_000)
  await context.client.put('binary', { handler: 'task', whenLost: 'fail' })

  const run = await runOnce(context, 'binary', ({ log }) => {
    log('\x01'.repeat(8_998))
    throw message
  })

  equal([run?.status, run?.message?.length], ['failed', message.length])
})

test.run()
