// Writes the code cache of each chunk that the arguments name (see chunks.ts). A cache fits only one build of
// V8, so this file must run on the package's Node.js.

import { readFileSync, writeFileSync } from 'node:fs'
import { setFlagsFromString } from 'node:v8'
import { Script } from 'node:vm'
import { cachePathOf } from './chunks.ts'

for (const path of process.argv.slice(2)) {
  const source = readFileSync(path, 'utf8')

  // A cache records the flags, and must have those of the process that will read it.
  setFlagsFromString('--no-lazy')
  const script = new Script(source, { filename: path })
  setFlagsFromString('--lazy')

  writeFileSync(cachePathOf(path), script.createCachedData())
}
