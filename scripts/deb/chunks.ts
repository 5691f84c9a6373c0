// The Debian package has the CLI as a bundle of *chunks*, each of which is a script that evaluates to one
// function, as a CommonJS module does inside Node.js. Beside each chunk is a V8 code cache with the bytecode
// of all its functions, so that a start parses and compiles nothing.
//
// Node.js has its own compile cache, but it omits the functions that V8 compiles lazily, and the user who runs
// the CLI would have to write it. Ours is part of the package, so only root can change it.

import { readFileSync } from 'node:fs'
import { Script } from 'node:vm'

/** A script cannot use `import()`, so the bundler calls this parameter instead. */
export const importParameter = '__import'

/** The first and the last line of each chunk. */
export const chunkWrapper = {
  start: `(function (exports, require, __filename, __dirname, ${importParameter}) {`,
  end: '})',
} as const

export type ChunkFunction = (
  exports: object,
  require: NodeJS.Require,
  filename: string,
  dirname: string,
  importModule: (specifier: string) => Promise<unknown>,
) => void

export const cachePathOf = (chunkPath: string): string => `${chunkPath}.cache`

/**
 * Reads a chunk with its cache. V8 compiles the source instead if the process has other V8 options than usual,
 * such as `--stack-size`. It compares only the length of the source, so never edit a chunk.
 */
export function readChunk(path: string): Script {
  const cachedData = readFileSync(cachePathOf(path))
  return new Script(readFileSync(path, 'utf8'), { filename: path, cachedData })
}
