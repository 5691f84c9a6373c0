// Test program: opens the storage at the given path, prints `open`, and keeps the storage open until it is
// killed.

import { openStorage } from './open-storage.ts'

const storage = await openStorage({ path: process.argv[2] as string })
await storage.load()
process.stdout.write('open\n')
setInterval(() => {}, 60_000)
