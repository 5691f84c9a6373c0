// Module hooks for the processes of a test run. They load the files that `compile.mjs` has compiled, and
// `strict-uvu.js` in place of `uvu`. https://nodejs.org/api/module.html#customization-hooks

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = new URL('../../', import.meta.url)
const compiled = new URL('node_modules/.cache/quorate-tests/sources/', root)
const bundles = new URL('node_modules/.cache/quorate-tests/packages/', root)
const strictUvu = new URL('strict-uvu.js', import.meta.url).href

/** Contains the JavaScript of each source file, under the same path. */
export const compiledFolder = fileURLToPath(compiled)

/** Contains the bundles, for example that of `@quorate/core/contracts` in `@quorate/core/contracts.js`. */
export const bundleFolder = fileURLToPath(bundles)

/** Arguments of Node.js for each process of a test run. */
export const testArguments = [
  '--import',
  new URL('register.mjs', import.meta.url).href,
  '--conditions=@quorate/source',
  '--enable-source-maps',
]

/** The mark of the innermost test run, which starts with its runner's pid (processes.ts). */
const runMark = process.env['QUORATE_TEST_RUN']?.split('/').at(-1)

/** True in a process that the runner started, and false in a process that a test started. */
export const isTestFile = runMark?.startsWith(`${process.ppid}-`)

export function resolve(specifier, context, next) {
  // `require.resolve` must find the real files, for example when a test builds a service.
  if (!context.conditions.includes('import')) return next(specifier, context)
  if (specifier === 'uvu') return { url: strictUvu, shortCircuit: true }

  const resolved = next(specifier, context) // Fails if the package has no such export.

  // Coverage is recorded for source files, so it needs them unbundled.
  const isBundled =
    /^(@quorate\/(?!test-support\/)|quorate$)/.test(specifier) && !process.env['NODE_V8_COVERAGE']
  return isBundled ? { url: new URL(`${specifier}.js`, bundles).href, shortCircuit: true } : resolved
}

export function load(url, context, next) {
  const { href, pathname } = new URL(url)
  if (!href.startsWith(root.href) || !pathname.endsWith('.ts')) return next(url, context)

  const source = readFileSync(new URL(pathname.slice(root.pathname.length), compiled))
  return { format: 'module', source, shortCircuit: true }
}
