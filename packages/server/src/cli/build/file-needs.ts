// Finds the code that looks for files beside itself, such as native addons, templates or workers. A build has
// no such files. A trial run would not show this, because many packages open them only when they are first
// used.

import type { Metafile } from 'esbuild'

/** The build renames these globals. So the search skips local variables and strings with the same names. */
export const renamedGlobals = {
  'import.meta': '__importMeta',
  __dirname: '__importMeta.__dirname',
  __filename: '__importMeta.__filename',
}

const signs: readonly (readonly [need: string, pattern: RegExp])[] = [
  ['a native addon', /\/[^/\s"'`]+\.node["'`]/],
  ['__dirname', /__importMeta\.__dirname/],
  ['__filename', /__importMeta\.__filename/],
  ['require.resolve', /require\d*\.resolve\(/],
  // Many packages use `createRequire` only for built-in modules. For others, the prologue gives advice.
  ['import.meta', /(?<!createRequire\)?\()__importMeta(?!\.(env|hot|main|vitest)\b)/],
]

/**
 * @param code the output of esbuild, which lacks unused code
 * @param entry the application's first module, as `inputs` names it
 * @param accepted packages, and modules of the application, that work without their files
 * @throws {Error} other code looks for files
 */
export function checkFileNeeds(
  code: string,
  { inputs }: Metafile,
  entry: string,
  accepted: readonly string[],
): void {
  const needs = findNeeds(code, inputs)
  const found = new Map<string, string>()
  const seen = new Set<string>()
  /** @param outer the package through which the application imports this module */
  const visit = (path: string, outer: string | undefined): void => {
    const dependency = outer ?? /.*node_modules\/((@[^/]+\/)?[^/]+)/.exec(path)?.[1]
    const name = dependency ?? path
    if (seen.has(`${name} ${path}`)) return
    seen.add(`${name} ${path}`)
    if (needs.has(path) && !accepted.includes(name) && !found.has(name)) {
      found.set(name, `  ${name} uses ${needs.get(path)}${name === path ? '' : `, in ${path}`}`)
    }
    // Our tests show that Quorate uses its own dependencies without their files.
    for (const each of inputs[path]?.imports ?? []) {
      if (!/^@?quorate(\/|$)/.test(each.original ?? '')) visit(each.path, dependency)
    }
  }
  visit(entry, undefined)
  if (found.size > 0) {
    throw new Error(`A build is one file, but this code looks for other files:
${[...found.values()].join('\n')}
Choose one of these ways:
  - Use a package in plain JavaScript, such as bcryptjs for bcrypt. Import your own data as a module or as JSON.
  - If your service uses no feature that needs the files, add: --without-files ${[...found.keys()].join(' ')}
  - Use no build. Install the project on each host, and let your own unit run: node --import tsx ${entry} --storage DIR`)
  }
}

/** Returns the first need of each module. esbuild starts a module with a comment that has its path. */
function findNeeds(code: string, inputs: Metafile['inputs']): Map<string, string> {
  const needs = new Map<string, string>()
  let path = ''
  for (const line of code.split('\n')) {
    if (line.startsWith('// ') && Object.hasOwn(inputs, line.slice(3))) path = line.slice(3)
    const [need] = signs.find(([, pattern]) => pattern.test(line)) ?? []
    if (need !== undefined && !needs.has(path)) needs.set(path, need)
  }
  return needs
}
