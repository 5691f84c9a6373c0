// The application that serve.long.test.ts runs: a counter as a service, with the extra option `--greeting`.

import { allow } from '../adapters/http/access.ts'
import { counter, counterRoutes, counterService } from '../counter.test-support.ts'
import { defineService } from '../index.ts'
import { serve } from './serve.ts'

await serve({
  name: 'counter',
  description: 'Counts over HTTP.',
  port: 8080,
  addOptions: (cli) => cli.option('--greeting <text>', 'text for GET /greeting', 'Hello'),
  service: ({ greeting, dev }) =>
    defineService({
      ...counterService.definition,
      machine: counter,
      routes(app, host) {
        counterRoutes(app, host)
        app.get('/greeting', allow('reader'), ({ identity }) => ({ greeting, dev, identity }))
      },
    }),
  examples: (urls, token) => {
    // Lets a test provoke an error after the nodes have started.
    if (process.argv.includes('fail')) throw new Error('The examples have failed')
    return [`curl -H "authorization: Bearer ${token}" ${urls[0]}/greeting`]
  },
})
