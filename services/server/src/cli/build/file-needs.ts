// Detects bundled code that expects files next to its source, such as native addons, templates or worker
// scripts. Those files do not exist in a single-file build. We search the code instead of running it, because
// many packages open their files only on first use.
//
// A need is the construct that gives such code away, for example `__dirname`. It is attributed to an owner
// that the developer can act on: one of the application's modules, or a package that it imports directly.

import type { Metafile } from 'esbuild'

/** The bundler renames these globals, so the search cannot confuse them with local variables or strings. */
export const renamedGlobals = {
  'import.meta': '__importMeta',
  __dirname: '__importMeta.__dirname',
  __filename: '__importMeta.__filename',
}

const needPatterns = [
  { need: 'a native addon', pattern: /\/[^/\s"'`]+\.node["'`]/ },
  { need: '__dirname', pattern: /__importMeta\.__dirname/ },
  { need: '__filename', pattern: /__importMeta\.__filename/ },
  { need: 'require.resolve', pattern: /require\d*\.resolve\(/ },
  // `createRequire` is allowed because many packages use it only for built-ins. If one loads anything else,
  // the prologue explains the failure at run time.
  { need: 'import.meta', pattern: /(?<!createRequire\)?\()__importMeta(?!\.(env|hot|main|vitest)\b)/ },
]

const packageNameInPath = /.*node_modules\/((@[^/]+\/)?[^/]+)/
const quorateSpecifier = /^@?quorate(\/|$)/

/** esbuild introduces each module with a comment that consists of this prefix and the module's path. */
const moduleCommentPrefix = '// '

interface OwnedModule {
  readonly path: string
  readonly owner: string
}

/**
 * Checks that the bundle can run without any other files.
 *
 * @param code esbuild's output, from which unused code has already been removed
 * @param entry the application's entry module, as a key of `inputs`
 * @param exemptOwners packages and application modules that are known to work without their files
 * @throws {Error} if any other code needs files
 */
export function checkFileNeeds(
  code: string,
  { inputs }: Metafile,
  entry: string,
  exemptOwners: readonly string[],
): void {
  const needsByPath = findNeeds(code, inputs)
  const findingsByOwner = new Map<string, string>()

  for (const { path, owner } of listModules(entry, inputs)) {
    const need = needsByPath.get(path)
    if (need === undefined || exemptOwners.includes(owner) || findingsByOwner.has(owner)) continue

    const location = owner === path ? '' : `, in ${path}`
    findingsByOwner.set(owner, `  ${owner} uses ${need}${location}`)
  }

  if (findingsByOwner.size > 0) {
    throw new Error(`A build is one file, but this code looks for other files:
${[...findingsByOwner.values()].join('\n')}
Choose one of these ways:
  - Use a package in plain JavaScript, such as bcryptjs for bcrypt. Import your own data as a module or as JSON.
  - If your service uses no feature that needs the files, add: --without-files ${[...findingsByOwner.keys()].join(' ')}
  - Use no build. Install the project on each host, and let your own unit run: node --import tsx ${entry} --storage DIR`)
  }
}

/** Lists the modules that are reachable from `entry`, depth first. A shared module appears once per owner. */
function listModules(entry: string, inputs: Metafile['inputs']): OwnedModule[] {
  const modules = new Map<string, OwnedModule>()

  function visit(path: string, importingPackage?: string): void {
    const owningPackage = importingPackage ?? packageNameInPath.exec(path)?.[1]
    const owner = owningPackage ?? path

    const key = `${owner} ${path}`
    if (modules.has(key)) return
    modules.set(key, { path, owner })

    for (const imported of inputs[path]?.imports ?? []) {
      // Skip Quorate itself: our tests show that it uses its dependencies without their files.
      if (!quorateSpecifier.test(imported.original ?? '')) visit(imported.path, owningPackage)
    }
  }

  visit(entry)
  return [...modules.values()]
}

/** Returns the first need in each module, keyed by the module's path. */
function findNeeds(code: string, inputs: Metafile['inputs']): Map<string, string> {
  const needs = new Map<string, string>()
  let currentPath = ''

  for (const line of code.split('\n')) {
    if (line.startsWith(moduleCommentPrefix)) {
      const comment = line.slice(moduleCommentPrefix.length)
      if (Object.hasOwn(inputs, comment)) currentPath = comment
    }

    const match = needPatterns.find(({ pattern }) => pattern.test(line))
    if (match !== undefined && !needs.has(currentPath)) needs.set(currentPath, match.need)
  }

  return needs
}
