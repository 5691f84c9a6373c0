// Writes core's private copy of immer (packages/core/src/machine/run/drafts.ts says why it needs one). No import
// can get a second instance of a package under every package manager and bundler, so the copy is a file of core.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { dirname, join } from 'node:path'

const core = join(import.meta.dirname, '../packages/core')

function createCopy() {
  const immer = dirname(findPackageJSON('immer', join(core, 'package.json')))
  const read = (path) => readFileSync(join(immer, path), 'utf8')

  // The copy behaves as in production, where immer skips its checks of array indexes. It keeps the full error
  // messages, and the names of its internals, both of which immer's minified build shortens.
  const code = read('dist/immer.mjs')
    .replaceAll('process.env.NODE_ENV !== "production" &&', 'false &&')
    .replaceAll('process.env.NODE_ENV !== "production"', 'true')
    .replace(/^\/\/# sourceMappingURL=.*/m, '')
  if (/\bprocess\./.test(code)) throw new Error(`${import.meta.filename} must be adapted to this immer`)

  return `/*! A generated copy of immer.\n\n${read('LICENSE')}*/\n${code}`
}

export function writePrivateImmer() {
  const files = { 'immer.js': createCopy(), 'immer.d.ts': "export * from 'immer'\n" }
  mkdirSync(join(core, 'vendor'), { recursive: true })

  // Other commands may be loading these files, so leave them alone if they are up to date.
  for (const [name, text] of Object.entries(files)) {
    const path = join(core, 'vendor', name)
    if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text)
  }
}
