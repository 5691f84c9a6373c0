// A web application with a lock, a live configuration value and a cron job. See docs/services/application.md.
//
//   npm run example -- hono --dev

import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '@hono/node-server'
import { JobClient, LockClient, StoreClient } from '@quorate/client'
import { liveConfig } from '@quorate/cmap-config'
import { jobService } from '@quorate/jobs'
import { lockService } from '@quorate/locks'
import { combineServices, startNode } from '@quorate/server'
import { storeService } from '@quorate/store'
import { Hono } from 'hono'
import { z } from 'zod'

// The application is itself a node of the cluster, and runs the three services that it uses.
const parts = { locks: lockService, store: storeService, jobs: jobService({ kinds: ['handler'] }) }
await using node = await startNode(combineServices({ name: 'shop', version: 1, parts }), {
  storage: process.env['STATE_DIRECTORY'] ?? '.quorate',
  dev: process.argv.includes('--dev'),
})
await node.replica.ready()

const connection = { urls: node.urls }
await using locks = new LockClient(connection)
await using store = new StoreClient(connection)
await using jobs = new JobClient(connection)

// `config.value.greeting` follows the key shop/greeting in the store.
const schema = z.object({ greeting: z.string().default('Hello') })
await using config = await liveConfig({ map: store, prefix: 'shop', schema })

// The first of the six cron fields is the second, so this job runs every five seconds.
await jobs.put('clean-up', { cron: '*/5 * * * * *', handler: 'cleanUp' })

const app = new Hono()
app.get('/', (c) => c.text(config.value.greeting))
app.post('/report', async (c) => {
  await using lock = await locks.acquire('report', { signal: AbortSignal.timeout(10_000) })
  await sleep(200, null, { signal: lock.signal }) // Stands in for work that must not run concurrently.
  return c.json({ fencingToken: lock.token })
})

await using _server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 3000 }, () =>
  console.log('The shop is at port 3000'),
)

// Run jobs until a signal arrives. `await using` then closes everything in reverse order.
const stopping = new AbortController()
for (const name of ['SIGTERM', 'SIGINT']) process.on(name, () => stopping.abort())
await jobs.work({ cleanUp: ({ run }) => console.log(`Clean-up ${run}`) }, { signal: stopping.signal })
