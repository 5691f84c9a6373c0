import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

// All these ports are below `ip_local_port_range` (see ip(7)), so other tests' connections never use them.
const firstPort = 20_000
const portsPerPlayground = 4
const playgroundsMax = 2_500

/** Listens on the first of the four ports that a playground needs, and leaves the other three free. */
export async function occupyPort(): Promise<{ port: number; other: Server }> {
  const port = firstPort + portsPerPlayground * (process.pid % playgroundsMax)

  const other = createServer().listen(port, '127.0.0.1')
  await once(other, 'listening')
  return { port, other }
}
