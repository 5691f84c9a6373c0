// The public API must be small enough to learn. Anything that only our own packages need belongs in an
// internal entry point.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { listEntryPoints } from '../docs/public-api.ts'

const read = (path: string): string => readFileSync(join(root, path), 'utf8')

/** Returns the names that a package's main entry point exports. Types are prefixed with `type`. */
const listExports = (folder: string): string[] =>
  [...read(`${folder}/src/index.ts`).matchAll(/^export (type )?\{([^}]*)\}/gm)].flatMap(
    ([, type = '', names = '']) => (names.match(/\w[\w ]*\w/g) ?? []).map((name) => type + name),
  )

test('every publicly exported value appears as code in a guide or README', async () => {
  const isGenerated = (path: string): boolean => read(path).startsWith('<!-- Generated')
  const guides = pathsBelow('.', '.md').filter(
    (path) => !isGenerated(path) && !/CHANGELOG|CONTRIBUTING|ARCHITECTURE/.test(path),
  )
  const code = guides.flatMap((path) => read(path).match(/^```.*?^```|`[^`\n]+`/gms) ?? [])
  const words = new Set(code.join().match(/\w+/g))

  for (const [entryPoint] of listEntryPoints()) {
    const values = Object.keys(await import(entryPoint))

    ok(values.length > 0, entryPoint)
    equal(
      values.filter((name) => !words.has(name)),
      [],
      entryPoint,
    )
  }
})

test("the server's main entry point exports at most 40 names", () => {
  ok(listExports('services/server').length <= 40)
})

test.run()
