import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

/**
 * Listens on the first of the four ports of a playground. They lie below `ip_local_port_range` (ip(7)), so
 * the connections of other tests do not take the other three.
 */
export async function occupyPort(): Promise<{ port: number; other: Server }> {
  const port = 20_000 + 4 * (process.pid % 2_500)
  const other = createServer().listen(port, '127.0.0.1')
  await once(other, 'listening')
  return { port, other }
}
