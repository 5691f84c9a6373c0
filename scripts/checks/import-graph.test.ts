// Checks the import rules that the linter cannot express concisely: the border between packages/ and
// services/, the size of cycles, the order of the server's layers, and that packages stay independent of our
// scripts.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { packageFolders, pathsBelow, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal } from 'uvu/assert'

/** The layers of `services/server/src`. Each may import only the layers after it. */
const serverLayers = ['cli', 'node', 'admin', 'adapters', 'dispatch', 'service', 'access', 'overload']

/**
 * The files in a cycle can only be understood together. The linter forbids cycles of value imports, and this
 * limit also covers type imports.
 */
const cycleSizeMax = 3

/**
 * The protocol's state consists of parts that are declared in their owners' files, and the owners' functions
 * take the whole state. Its imports therefore do not count toward a cycle.
 */
const protocolState = 'packages/core/src/protocol/state.ts'

/** The module in `import … from`, `export … from`, `import '…'` or `import('…')`. */
const importedModules = /(?:^(?:import|export) [^'=(]*\bfrom |^import |\bimport\(\s*)'([^']+)'/gm

/** Returns a file's imports: packages by name, and files by path. */
const listImports = (path: string, text: string): string[] =>
  [...text.matchAll(importedModules)].map(([, name = '']) =>
    name.startsWith('.') ? join(dirname(path), name) : name,
  )

const sources = new Map(
  [...pathsBelow('.', '.ts'), ...pathsBelow('.', '.tsx')].map((path) => [
    path,
    readFileSync(join(root, path), 'utf8'),
  ]),
)

/** Returns the imports in the repository that match `isForbidden`. */
const findImports = (isForbidden: (path: string, imported: string) => boolean): string[] =>
  [...sources].flatMap(([path, text]) =>
    listImports(path, text)
      .filter((imported) => isForbidden(path, imported))
      .map((imported) => `${path} imports ${imported}`),
  )

const readManifest = (folder: string) => JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))

/** The npm names of the packages in services/. */
const serviceNames: readonly string[] = packageFolders
  .filter((folder) => folder.startsWith('services/'))
  .map((folder) => readManifest(folder).name)

/** Returns whether an import names one of these packages, or one of their entry points. */
const isOneOf = (names: readonly string[], imported: string): boolean =>
  names.some((name) => `${imported}/`.startsWith(`${name}/`))

const isFromServices = (imported: string): boolean =>
  imported.startsWith('services/') || isOneOf(serviceNames, imported)

/** Only the code behind `@quorate/testkit/service` may cross the border, to the testkit's optional peers. */
function crossesBorder(path: string, imported: string): boolean {
  if (!path.startsWith('packages/') || !isFromServices(imported)) return false

  const simulatesService = path.startsWith('packages/testkit/src/virtual/service/')
  return !(simulatesService && isOneOf(['@quorate/client', '@quorate/server'], imported))
}

test('nothing in packages/ imports from services/, except for @quorate/testkit/service', () => {
  equal(findImports(crossesBorder), [])
})

test('the border check knows names, entry points and paths, and keeps its exception narrow', () => {
  const simulation = 'packages/testkit/src/virtual/service/probe.ts'

  for (const [path, imported, isForbidden] of [
    ['packages/core/src/probe.ts', '@quorate/server', true],
    ['packages/core/src/probe.test.ts', '@quorate/client/base', true],
    ['packages/util/src/probe.ts', 'quorate', true],
    ['packages/storage/src/probe.ts', 'services/page/src/index.ts', true],
    ['packages/testkit/src/probe.ts', '@quorate/server', true],
    [simulation, '@quorate/locks', true],
    [simulation, '@quorate/server', false],
    ['packages/storage/src/probe.ts', '@quorate/core', false],
    ['services/locks/src/probe.ts', '@quorate/server', false],
  ] as const) {
    equal(crossesBorder(path, imported), isForbidden, `${path} imports ${imported}`)
  }
})

test('a user of the testkit needs its optional peers only for the entry point of services', () => {
  const { bin, exports } = readManifest('packages/testkit')
  const entryPoints: string[] = [
    ...Object.values<string>(bin).map((path) => path.replace('dist', 'src').replace(/js$/, 'ts')),
    ...Object.values<Record<string, string>>(exports).flatMap((paths) => paths['@quorate/source'] ?? []),
  ]
  const imports = mapImports(sources)

  const needingPeers = entryPoints.filter((path) =>
    [...findReachable(join('packages/testkit', path), imports)].some(isFromServices),
  )

  // The second entry point is internal: our own simulations use it.
  equal(needingPeers, ['./src/service.ts', './src/simulation.ts'])
})

/** Returns the position of a file's layer in `serverLayers`, or -1 if it belongs to none. */
const findLayer = (path: string): number =>
  serverLayers.findIndex((layer) => path.startsWith(`services/server/src/${layer}/`))

function breaksServerLayers(path: string, imported: string): boolean {
  const layer = findLayer(path)
  if (layer === -1 || /\.test(-support)?\.ts$/.test(path)) return false

  // The entry points export all layers, so only the top layer may import them.
  if (/^services\/server\/src\/(index|http|internal)\.ts$/.test(imported)) return layer > 0
  if (/^(fastify|@fastify\/)/.test(imported)) return layer > serverLayers.indexOf('adapters')

  const importedLayer = findLayer(imported)
  return importedLayer !== -1 && importedLayer < layer
}

test('a layer of the server imports only lower layers, and no layer below the adapters imports Fastify', () => {
  equal(findImports(breaksServerLayers), [])
})

test('the layer check distinguishes upward from downward imports', () => {
  const server = 'services/server/src'

  for (const [imported, isForbidden] of [
    [`${server}/adapters/http/app.ts`, true],
    [`${server}/index.ts`, true],
    ['fastify', true],
    ['@fastify/cors', true],
    [`${server}/dispatch/audit.ts`, false],
    [`${server}/access/rules.ts`, false],
    [`${server}/errors.ts`, false],
  ] as const) {
    equal(breaksServerLayers(`${server}/dispatch/deep/probe.ts`, imported), isForbidden, imported)
  }
})

test('packages, services, examples and test/support import nothing from scripts', () => {
  const found = findImports(
    (path, imported) =>
      /^(packages|services|examples|test\/support)\//.test(path) && imported.startsWith('scripts/'),
  )

  equal(found, [], 'Move what they need to test/support')
})

/** Returns each group of more than `cycleSizeMax` files that all import each other, directly or not. */
function findLargeCycles(files: ReadonlyMap<string, string>): string[][] {
  const imports = mapImports(files)
  const reachable = new Map([...files.keys()].map((path) => [path, findReachable(path, imports)]))

  return [...reachable].flatMap(([path, reached]) => {
    const cycle = [...reached].filter((other) => reachable.get(other)?.has(path)).sort()
    // Every file in a cycle finds it, but only the first file reports it.
    return cycle.length > cycleSizeMax && cycle[0] === path ? [cycle] : []
  })
}

function mapImports(files: ReadonlyMap<string, string>): Map<string, string[]> {
  return new Map([...files].map(([path, text]) => [path, listImports(path, text)]))
}

function findReachable(start: string, imports: ReadonlyMap<string, readonly string[]>): Set<string> {
  const reached = new Set([start])
  // The loop also visits the paths that it adds.
  for (const path of reached) for (const imported of imports.get(path) ?? []) reached.add(imported)
  return reached
}

test('no import cycle has more than three files, including type imports', () => {
  const files = new Map([...sources].filter(([path]) => path !== protocolState))

  equal(findLargeCycles(files), [], 'Move the declarations that these files share into a file of their own')
})

const cycleOfThree = new Map([
  ['a.ts', "import { b } from './b.ts'"],
  ['b.ts', "import { c } from './c.ts'"],
  ['c.ts', "import type { A } from './a.ts'\nimport { d } from './inner/d.ts'"],
  ['inner/d.ts', "// import { a } from '../a.ts'"],
])

test('a cycle of three files is allowed', () => {
  equal(findLargeCycles(cycleOfThree), [])
})

test('every kind of import can add a fourth file to a cycle', () => {
  for (const text of [
    "import type { A } from '../a.ts'",
    "import {\n  type A,\n  a,\n} from '../a.ts'",
    "import * as c from '../c.ts'",
    "import '../a.ts'",
    "export * from '../a.ts'",
    "export type { A } from '../a.ts'",
    "type A = import('../a.ts').A",
  ]) {
    const files = new Map(cycleOfThree).set('inner/d.ts', text)
    equal(findLargeCycles(files), [['a.ts', 'b.ts', 'c.ts', 'inner/d.ts']], text)
  }
})

test.run()
