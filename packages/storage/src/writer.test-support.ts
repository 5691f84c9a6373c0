// Child process: continues a workload as fast as it can until it is killed. It prints its first line once the
// storage is open and has `writesMin` writes. With `loud`, it then prints the number of each confirmed write.

import { writeSync } from 'node:fs'
import { openStorage } from './open-storage.ts'
import { Workload } from './workload.test-support.ts'

const writesInFlight = 20
const stdoutFd = 1

const [path, seed, verbosity] = process.argv.slice(2) as [string, string, 'loud' | 'silent']
const writesMin = Number(process.argv[5])

const storage = await openStorage({ path })
const stored = await storage.load()

// Skip the writes that earlier processes stored. A record's `commit` is the number of its write.
const workload = new Workload(Number(seed))
let writeCount = stored?.record.commit ?? 0
for (let i = 0; i < writeCount; i++) workload.next()

if (writeCount >= writesMin) writeSync(stdoutFd, 'open\n')
for (let i = 0; i < writesInFlight; i++) writeNext()

function writeNext(): void {
  writeCount += 1
  const number = writeCount

  storage.write(workload.next(), (error) => {
    if (error !== undefined) throw error

    const isReported = verbosity === 'loud' ? number >= writesMin : number === writesMin
    if (isReported) writeSync(stdoutFd, `${number}\n`)
    writeNext()
  })
}
