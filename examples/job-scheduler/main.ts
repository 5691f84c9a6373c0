// Serves the scheduler over HTTP, with a CLI.
//
//   npm run example -- job-scheduler --dev

import { defineService, serve } from '@quorate/server'
import { machine } from './machine.ts'
import { callWebhook, concurrency } from './webhook.ts'

export const service = defineService({
  machine,
  // Only operators may manage jobs, because a job can call any address that the nodes can reach.
  commands: { add: 'operator', remove: 'operator' },
  queries: { history: ({ history }) => [...history].map(([, run]) => run) },
  watches: { runs: (state) => state.history },
  perform: { run: callWebhook },
  concurrency: { run: concurrency },
})

await serve(service, { description: 'Calls webhooks on cron schedules.' })
