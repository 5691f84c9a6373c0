// Child process in its own mount namespace. Reads a data directory before and after the file system is
// remounted read-only, and prints both results as JSON.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { openStorage } from './open-storage.ts'
import { readStorage } from './read-storage.ts'
import { comparable, entries, owner, record, written } from './storage.test-support.ts'

const [folder = ''] = process.argv.slice(2)
const mount = (...options: string[]): void => {
  execFileSync('mount', [...options, folder], { stdio: ['ignore', 'ignore', 'inherit'] })
}

mount('-t', 'tmpfs', '-o', 'size=24m', 'none')
const path = join(folder, 'replica')
const storage = await openStorage({ path })
await written(storage, { owner, record: record(3), append: entries(3) })
await storage.close()

const before = await read()
mount('-o', 'remount,ro')
process.stdout.write(JSON.stringify({ before, after: await read() }))

async function read(): Promise<string> {
  await using reader = await readStorage(path)
  return JSON.stringify(await comparable(await reader.load()))
}
