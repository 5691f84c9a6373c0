// The program that program.long.test.ts runs: a counter as a service, with the additional option `--greeting`.

import { allow } from '../access/rules.ts'
import { counter, counterRoutes } from '../counter.test-support.ts'
import { main } from './command-line/index.ts'
import { serveCommand } from './serve.ts'

await main(
  serveCommand({
    name: 'counter',
    description: 'Counts over HTTP.',
    port: 8080,
    machine: counter,
    addOptions: (cli) => cli.option('--greeting <text>', 'text for GET /greeting', 'Hello'),
    async routes(app, node, { greeting, dev }) {
      await counterRoutes(app, node)
      app.get('/greeting', allow('reader'), ({ identity }) => ({ greeting, dev, identity }))
    },
    examples: (urls, token) => {
      if (process.argv.includes('fail')) throw new Error('The examples have failed')
      return [`curl -H "authorization: Bearer ${token}" ${urls[0]}/greeting`]
    },
  }),
)
