// Child process: continues a workload as fast as it can until it is killed. With `loud` it prints the number
// of each confirmed write.

import { writeSync } from 'node:fs'
import { openStorage } from './open-storage.ts'
import { Workload } from './workload.test-support.ts'

const [path, seed, verbosity] = process.argv.slice(2) as [string, string, 'loud' | 'silent']
const storage = await openStorage({ path })
const stored = await storage.load()

const workload = new Workload(Number(seed))
let count = 0
for (; count < (stored?.record.commit ?? 0); count++) workload.next()
writeSync(1, 'open\n')

// Twenty writes are in flight at a time.
for (let i = 0; i < 20; i++) writeNext()

function writeNext(): void {
  const number = ++count
  storage.write(workload.next(), (error) => {
    if (error !== undefined) throw error
    if (verbosity === 'loud') writeSync(1, `${number}\n`)
    writeNext()
  })
}
