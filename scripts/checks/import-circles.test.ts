// The files of an import circle can only be understood together. The linter forbids circles of values. This check also
// counts imports of types, and allows small circles.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { pathsBelow } from '../docs/markdown.ts'
import { root } from '../root.ts'

const filesMax = 3

/** The relative path in `import … from`, `export … from`, `import '…'` or `import('…')`. */
const relativeImports = /(?:^(?:import|export) [^'=(]*\bfrom |^import |\bimport\(\s*)'(\.[^']+)'/gm

const listImports = (path: string, text: string): string[] =>
  [...text.matchAll(relativeImports)].map(([, imported = '']) => join(dirname(path), imported))

/** Returns each group of more than `filesMax` files in which every file imports all others, directly or not. */
function findLargeCircles(texts: ReadonlyMap<string, string>): string[][] {
  const imports = new Map([...texts].map(([path, text]) => [path, listImports(path, text)]))
  const reachable = new Map([...texts.keys()].map((path) => [path, findReachable(path, imports)]))
  return [...reachable].flatMap(([path, reached]) => {
    const circle = [...reached].filter((other) => reachable.get(other)?.has(path)).sort()
    // Each file of a circle finds it, and only the first one reports it.
    return circle.length > filesMax && circle[0] === path ? [circle] : []
  })
}

function findReachable(start: string, imports: ReadonlyMap<string, readonly string[]>): Set<string> {
  const reached = new Set([start])
  // The loop also visits the paths that it adds.
  for (const path of reached) for (const imported of imports.get(path) ?? []) reached.add(imported)
  return reached
}

test('no import circle has more than three files, counting types', () => {
  const paths = [...pathsBelow('.', '.ts'), ...pathsBelow('.', '.tsx')]
  const texts = new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]))
  equal(findLargeCircles(texts), [], 'Move the declarations that these files share into a file of their own')
})

const circleOfThree = new Map([
  ['a.ts', "import { b } from './b.ts'"],
  ['b.ts', "import { c } from './c.ts'"],
  ['c.ts', "import type { A } from './a.ts'\nimport { d } from './inner/d.ts'"],
  ['inner/d.ts', "// import { a } from '../a.ts'"],
])

test('a circle of three files is allowed', () => {
  equal(findLargeCircles(circleOfThree), [])
})

test('every kind of import can add a fourth file to a circle', () => {
  for (const text of [
    "import type { A } from '../a.ts'",
    "import {\n  type A,\n  a,\n} from '../a.ts'",
    "import * as c from '../c.ts'",
    "import '../a.ts'",
    "export * from '../a.ts'",
    "export type { A } from '../a.ts'",
    "type A = import('../a.ts').A",
  ]) {
    const texts = new Map(circleOfThree).set('inner/d.ts', text)
    equal(findLargeCircles(texts), [['a.ts', 'b.ts', 'c.ts', 'inner/d.ts']], text)
  }
})

test.run()
