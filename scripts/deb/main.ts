// The entry point of the CLI in the Debian package, which loads the chunks in its folder (see chunks.ts). It is
// built as CommonJS, because the loader of ES modules would add to the time of every command.

import { join } from 'node:path'
import { type ChunkFunction, readChunk } from './chunks.ts'

/** The exit code of Node.js if an ES module waits for a promise that can never settle. */
const unsettledExitCode = 13

const exportsById = new Map<string, object>()

/** Chunks name each other by relative paths. Anything else is a module that Node.js loads. */
function loadModule(id: string): unknown {
  if (!id.startsWith('./')) return require(id)
  return exportsById.get(id) ?? runChunk(id)
}

function runChunk(id: string): object {
  // Chunks can import each other in a cycle, so the exports must be known before the chunk runs.
  const exports = {}
  exportsById.set(id, exports)

  const path = join(__dirname, id)
  const run: ChunkFunction = readChunk(path).runInThisContext()
  run(exports, Object.assign(loadModule, require), path, __dirname, (specifier) => import(specifier))
  return exports
}

const { runProcess } = runChunk('./run-process.js') as { runProcess(): Promise<void> }

// The CLI replaces this code when it finishes.
process.exitCode = unsettledExitCode
void runProcess()
