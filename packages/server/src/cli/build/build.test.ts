// test/deploy/one-file.long.test.ts tries a whole service, and older versions of Node.js.

import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { temporaryFolder } from '../../../../../scripts/temporary-folder.ts'
import { buildService } from './build.ts'

/** Builds a module, and runs it in a folder where somebody has planted the package `planted`. */
async function buildAndRun(code: string) {
  const [entry, host] = [join(temporaryFolder('project'), 'main.ts'), temporaryFolder('host')]
  writeFileSync(entry, code)
  writeFileSync(join(entry, '../package.json'), '{ "sideEffects": false }')
  mkdirSync(join(host, 'node_modules/planted'), { recursive: true })
  writeFileSync(join(host, 'node_modules/planted/index.js'), "console.log('planted code runs')")
  await buildService(entry, join(host, 'votes.mjs'), { conditions: ['@quorate/source'], nodePaths: [] })
  return spawnSync(process.execPath, ['votes.mjs'], { cwd: host, env: {}, encoding: 'utf8' })
}

test('a bundle loads built-in modules, and no other code from outside of itself', async () => {
  const ways = [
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
  const attempt = (way: string, name: string): string => `
    try { const name = process.env.UNSET ?? '${name}'; ${way.replace('NAME', name)}; console.log('loaded') }
    catch (error) { console.log(error.code) }`
  const { stdout, stderr } = await buildAndRun(`import { createRequire } from 'node:module'
    ${ways.map((way) => attempt(way, 'planted') + attempt(way, 'os')).join('')}
    await new Function('return import("planted")')().catch(() => console.log('no import'))`)
  equal(stdout.split('\n'), [...ways.flatMap(() => ['MODULE_NOT_FOUND', 'loaded']), 'no import', ''], stderr)
})

test('a bundle keeps the strings, the strict mode and the path of its module', async () => {
  const { stdout, stderr } = await buildAndRun(`export const sum = 1 + 1
    console.log(\`\${sum} \\\${sum} \\\\ \\\` é\`, String.raw\`\\d\`, (function () { return this })(), import.meta.url)`)
  match(stdout, /^2 \$\{sum\} \\ ` é \\d undefined file:\S+\/votes\.mjs\n$/, stderr)
})

test('a bundle fails if its module throws, or waits for nothing', async () => {
  const { status, stderr } = await buildAndRun("throw new Error('No JWT_SECRET')")
  is(status, 1)
  match(stderr, 'No JWT_SECRET')
  match(stderr, '/etc/default/votes')
  is((await buildAndRun('await new Promise(() => {})')).status, 13)
})

test.run()
