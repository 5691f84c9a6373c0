// A replica process whose attempts to open fail with the error codes in `FAILURES`, one after the other. The
// last code repeats forever.

import { serveReplica } from './serve-replica.ts'

const codes = (process.env['FAILURES'] ?? '').split(',')

await serveReplica(async () => {
  const code = codes.length > 1 ? codes.shift() : codes[0]
  throw Object.assign(new Error(`failed with ${code}`), { code })
})
