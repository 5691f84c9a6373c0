// Tests bundling a service into one file. test/deploy/one-file.all.test.ts covers a whole service, and older
// versions of Node.js.

import { rejects } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { buildService } from './build.ts'

const project = realpathSync(temporaryFolder('project'))
const entry = join(project, 'main.ts')

/** The name of `entry` in messages and in `withoutFiles`. */
const entryName = relative('.', entry)

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

/** Builds a module, and runs it in a folder where somebody has planted the package `planted`. */
async function buildAndRun(code: string, withoutFiles: readonly string[] = [entryName]) {
  const host = temporaryFolder('host')
  write(entry, code)
  write(join(project, 'package.json'), '{ "sideEffects": false }')
  write(join(host, 'node_modules/planted/index.js'), "console.log('planted code runs')")

  await buildService(entry, join(host, 'votes.mjs'), {
    conditions: ['@quorate/source'],
    nodePaths: [],
    withoutFiles,
  })

  return spawnSync(process.execPath, ['votes.mjs'], { cwd: host, env: {}, encoding: 'utf8' })
}

test('a bundle loads built-in modules, but no other external code', async () => {
  const snippets = [
    "require('NAME')",
    'require(name)',
    'createRequire(import.meta.url)(name)',
    "require('module').createRequire(process.argv[1])(name)",
    "await import('NAME')",
    'await import(name)',
    // A worker or a child process would run the file.
    'require.resolve(name)',
    'import.meta.resolve(name)',
  ]

  const attempt = (snippet: string, name: string): string => `
    try { const name = process.env.UNSET ?? '${name}'; ${snippet.replace('NAME', name)}; console.log('loaded') }
    catch (error) { console.log(error.code) }`
  const { stdout, stderr } = await buildAndRun(`import { createRequire } from 'node:module'
    ${snippets.map((snippet) => attempt(snippet, 'planted') + attempt(snippet, 'os')).join('')}
    await new Function('return import("planted")')().catch(() => console.log('no import'))`)

  // Each snippet must fail for the planted package, and succeed for the built-in `os`.
  equal(
    stdout.split('\n'),
    [...snippets.flatMap(() => ['MODULE_NOT_FOUND', 'loaded']), 'no import', ''],
    stderr,
  )
})

test('a bundle keeps the strings, the strict mode and the path of its module', async () => {
  const { stdout, stderr } = await buildAndRun(`export const sum = 1 + 1
    console.log(\`\${sum} \\\${sum} \\\\ \\\` é\`, String.raw\`\\d\`, (function () { return this })(), import.meta.url)`)
  match(stdout, /^2 \$\{sum\} \\ ` é \\d undefined file:\S+\/votes\.mjs\n$/, stderr)
})

test('a stack trace names the files and lines of the application', async () => {
  write(
    join(project, 'pay.ts'),
    `type Cents = number

    export const pay = (amounts: Cents[]) =>
      amounts
        .filter((amount) => amount > 0)
        .map((amount) => Buffer.alloc(-amount))`,
  )

  const { stdout, stderr } = await buildAndRun(`import { pay } from './pay.ts'
    // A comment that the bundler drops.
    try { pay([1]) } catch (error) { console.log(error.stack) }`)

  match(stdout, /^RangeError: The value of "size"/, stderr)
  match(stdout, /at \S*pay\.ts:6\n.*\n +at pay \(\S*pay\.ts:6\)\n +at \S*main\.ts:3\n/)
})

test('a bundle fails if its module throws, or awaits a promise that never settles', async () => {
  const { status, stderr } = await buildAndRun("throw new Error('No JWT_SECRET')")

  is(status, 1)
  match(stderr, 'No JWT_SECRET')
  match(stderr, '/etc/default/votes')

  // Node.js exits with code 13 if a top-level `await` never settles.
  is((await buildAndRun('await new Promise(() => {})')).status, 13)
})

test('the build fails for every way of locating a file, and names the package that the application imports', async () => {
  const snippets = [
    'module.exports = () => __dirname',
    'module.exports = () => __filename',
    "module.exports = () => require.resolve('./index.js')",
    "module.exports = () => require('./addon.node')",
    "module.exports = (cpu) => require('addon-' + cpu + '/addon.node')",
    ...['url', 'dirname', 'filename', "resolve('./a')"].map(
      (name) => `export default () => import.meta.${name}`,
    ),
    'export default ({ url } = import.meta) => url',
    "import { createRequire } from 'module'; const require = createRequire(import.meta.url); export default () => require.resolve('./a')",
    "module.exports = require('@ways/0')",
  ]

  const names = snippets.map((snippet, index) => {
    write(join(project, `node_modules/@ways/${index}/index.js`), snippet)
    write(join(project, `node_modules/@ways/${index}/addon.node`), '')
    return `@ways/${index}`
  })

  const code = `console.log([import.meta.url, ${names.map((name) => `await import('${name}')`)}].length)`
  const advises = (expected: readonly string[]) => ({
    message: new RegExp(`--without-files ${expected.join(' ')}\n`),
  })

  await rejects(buildAndRun(code, []), advises([entryName, ...names]))
  await rejects(buildAndRun(code, [entryName, '@ways/0']), advises(names.slice(1)))
  is((await buildAndRun(code, [entryName, ...names])).stdout, `${snippets.length + 1}\n`)
})

test('unused code, strings and local names do not fail the build', async () => {
  write(
    join(project, 'node_modules/harmless/index.js'),
    `import { createRequire } from 'node:module'
    export const unused = () => import.meta.url
    export const used = (__dirname) => createRequire(import.meta.url)('path').join(__dirname, '__filename')`,
  )

  is(
    (await buildAndRun("import { used } from 'harmless'; console.log(used('a'))", [])).stdout,
    'a/__filename\n',
  )
})

test('without its files, a package uses its fallback, and cannot read files next to the bundle', async () => {
  write(join(project, 'node_modules/optional/addon.node'), '')
  write(
    join(project, 'node_modules/optional/index.js'),
    `try { require('./addon.node') } catch { console.log('fallback') }
    require('fs').readFileSync(require('path').join(__dirname, '../node_modules/planted/index.js'))`,
  )

  const { stdout, stderr } = await buildAndRun("await import('optional')", ['optional'])

  is(stdout, 'fallback\n')
  match(stderr, /ENOTDIR.*--without-files/)
})

test.run()
