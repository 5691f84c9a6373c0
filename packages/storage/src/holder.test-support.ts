// Child process: opens the given data directory, prints `open`, and holds it until the process is killed.

import { openStorage } from './open-storage.ts'

const storage = await openStorage({ path: process.argv[2] as string })
await storage.load()
process.stdout.write('open\n')

// Keep the process alive.
setInterval(() => {}, 60_000)
