// Tracks the files that a worker opens with `fs.promises.open`. Node.js terminates a process when it
// garbage-collects an open `FileHandle`, which would fail whichever test happens to run at that time.

import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'

/** For each open file, an error whose stack shows who opened it. This also keeps the file reachable. */
const origins = new Map()

const { open } = fs
fs.open = async (path, ...args) => {
  const origin = new Error(`A file is still open after the last test: ${path}`)
  const file = await open(path, ...args)

  origins.set(file, origin)
  file.once('close', () => origins.delete(file))
  return file
}
syncBuiltinESMExports()

export const describeOpenFiles = () => [...origins.values()].map(({ stack }) => stack)
