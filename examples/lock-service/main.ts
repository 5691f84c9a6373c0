// Serves the locks over HTTP, with a CLI.
//
//   npm run example -- lock-service --dev

import { defineService, query, serve } from '@quorate/server'
import { findStatus, machine, ticket } from './machine.ts'

export const service = defineService({
  machine,
  // Clients must trust each other, because any of them can release a lock with a token that it sees in `locks`.
  commands: { acquire: 'client', renew: 'client', release: 'client' },
  watches: {
    locks: (state) => state.locks,
    status: query(ticket, ({ locks }, ticket) => findStatus(locks, ticket)),
  },
})

await serve(service, { description: 'Grants locks with fencing tokens.' })
