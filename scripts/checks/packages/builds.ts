// Builds a service that uses real packages with native addons or data files, and follows each hint in the
// resulting error. Needs the npm registry.

import { cpSync, existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { outcomeOf, run } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { equal, match } from 'uvu/assert'

/** An expression that uses each package, which is imported as `it`. */
const uses = {
  bcrypt: "it.hashSync('a', 4)",
  '@node-rs/argon2': "it.hashSync('a')",
  sharp: 'it.format',
  pdfkit: "new it().text('a')",
  pino: "it().info('a')",
  bcryptjs: "it.hashSync('a', 4)",
  pg: 'new it.Pool()',
}
const versions = 'bcrypt@6 @node-rs/argon2@2 sharp@0.34 pdfkit@0.17 pino@10 bcryptjs@3 pg@8 tsx@4 zod@4'

/** @param installed a folder in which Quorate's packages are installed */
export async function checkBuilds(installed: string): Promise<void> {
  const project = join(installed, 'service')
  cpSync(join(root, 'scripts/create/template/src'), project, { recursive: true })
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  await run('npm', ['install', '--prefer-offline', '--no-audit', ...versions.split(' ')], project)

  const file = join(temporaryFolder('host'), 'service.mjs')
  const build = (names: readonly (keyof typeof uses)[], ...flags: string[]) => {
    const lines = names.map((name) => `{ const { default: it } = await import('${name}'); ${uses[name]} }\n`)
    writeFileSync(join(project, 'entry.ts'), `${lines.join('')}await import('./main.ts')`)
    return outcomeOf(
      join(installed, 'node_modules/.bin/quorate-build'),
      ['entry.ts', file, ...flags],
      project,
    )
  }

  const needingFiles = ['bcrypt', '@node-rs/argon2', 'sharp', 'pdfkit', 'pino'] as const
  const { end, errors } = await build([...needingFiles, 'bcryptjs', 'pg'])
  equal([end, existsSync(file)], [1, false], errors)
  match(errors, `--without-files ${needingFiles.join(' ')}\n`, errors)

  // The first hint is to run the service without bundling it.
  const hintedCommand = /node --import .*/.exec(errors)
  match(await run('sh', ['-c', `${hintedCommand} --help`], project), 'Usage:')

  // The other hints are to use a pure JavaScript package, or to do without a package's files.
  const built = await build(['bcryptjs', 'pg', 'pino'], '--without-files', 'pino')
  equal(built.end, 0, built.errors)
  match(await run(process.execPath, [file, '--help'], '/'), 'Usage:')
}
