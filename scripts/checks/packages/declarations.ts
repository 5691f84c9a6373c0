// Checks that users can emit declaration files for code that uses Quorate. Under pnpm, a package can import
// only its direct dependencies, and the compiler fails if it infers a type that none of them exports. Needs
// the npm registry.

import { copyFileSync, mkdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { ok } from 'uvu/assert'
import { readCodeBlocks } from '../../docs/markdown.ts'
import { isPublic } from '../../docs/public-api.ts'

/** Source code, keyed by path. */
type Sources = Readonly<Record<string, string>>

/** The oldest compiler that we try knows no later edition. */
const oldestEdition = 'ES2024'

const read = (path: string): string => readFileSync(join(root, path), 'utf8')

/** Returns the template and all examples, including those in the documentation, with everything exported. */
function readExamples(): Sources {
  const files = ['scripts/create/template', 'examples']
    .flatMap((folder) => pathsBelow(folder, '.ts'))
    .filter((path) => !/\.test\.|\/page\//.test(path))
  const all = { ...Object.fromEntries(files.map((path) => [path, read(path)])), ...readCodeBlocks() }

  const exportAll = (code: string): string =>
    code
      .replace(/^(await )?using /gm, 'const ')
      .replace(/^(const|interface|function|async function) /gm, 'export $&')
  return Object.fromEntries(Object.entries(all).map(([path, code]) => [path, exportAll(code)]))
}

const listPackages = (code: string): string[] => code.match(/(?<= from ')(@[\w-]+\/)?[\w-]+(?=['/])/g) ?? []

/** Creates a package that depends only on what `sources` import. */
function createPackage(sources: Sources, installed: string, edition = oldestEdition): string {
  const folder = temporaryFolder('declarations')
  const preparePath = (path: string): string => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    return join(folder, path)
  }

  const names = [...new Set(['@types/node', ...Object.values(sources).flatMap(listPackages)])]
  for (const name of names) {
    const path = `node_modules/${name}`
    symlinkSync(realpathSync(join(name.includes('quorate') ? installed : root, path)), preparePath(path))
  }

  for (const [path, code] of Object.entries(sources)) writeFileSync(preparePath(path), code)
  const dependencies = Object.fromEntries(names.map((name) => [name, '*']))
  writeFileSync(preparePath('package.json'), JSON.stringify({ type: 'module', dependencies }))

  const compilerOptions = {
    ...JSON.parse(read('tsconfig.base.json')).compilerOptions,
    target: edition,
    lib: [edition],
    composite: true,
    emitDeclarationOnly: true,
    noUnusedLocals: false,
    outDir: 'dist',
  }
  writeFileSync(preparePath('tsconfig.json'), JSON.stringify({ compilerOptions }))

  return folder
}

/** Infers a type of each kind that the main entry points lack: internal ones, and those of dependencies. */
const inferredTypes = `
import { declareEvents } from '@quorate/core'
import { type Call, DevGroup } from '@quorate/server'
import { machine, service } from './service.ts'
export const node = { ...(await DevGroup.open(service)).node(1) }
export const copies = [{ ...machine }, { ...service }, { ...node.service }, { ...declareEvents() }] as const
export const identify = (call: Call<typeof machine>) => call.identity
`

/** @param installed a folder in which the packages are installed */
export async function checkDeclarations(installed: string, importNames: readonly string[]): Promise<void> {
  const tools = temporaryFolder('typescript')
  await run('npm', ['install', '--prefer-offline', '--no-audit', '--prefix', tools, 'typescript@5.8.3'])

  const template = { 'service.ts': read('scripts/create/template/src/service.ts'), 'parts.ts': inferredTypes }
  for (const compiler of [tool('tsc'), join(tools, 'node_modules/.bin/tsc')]) {
    await run(compiler, [], createPackage(template, installed))
  }

  // An example uses Temporal.
  await run(tool('tsc'), [], createPackage(readExamples(), installed, 'ESNext'))

  const sweep = join(tools, 'unnamed-types.mjs')
  copyFileSync(join(root, 'scripts/own-project/unnamed-types.js'), sweep)
  const modules = importNames
    .filter(isPublic)
    .map((name, index) => `export * as module${index} from '${name}'\n`)
  const folder = createPackage({ 'all.ts': modules.join('') }, installed)
  const unnamed = await run(process.execPath, [sweep, join(folder, 'all.ts')], folder)
  ok(unnamed === '', unnamed)
}
