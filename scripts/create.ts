// `npm run create`: creates a project with a service. The project gets our packages as tarballs, because
// links into this clone would break at each `git pull`, would be missing in CI, and would not share the
// project's zod.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { root } from '@quorate/test-support/workspace'
import { installUnpublished } from './checks/packages/tarballs.ts'

const template = join(root, 'scripts/create/template')
const workspace = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

/** The versions with which the workspace is tested. */
const versions = { ...workspace.dependencies, ...workspace.devDependencies }
const pickVersions = (...names: string[]) => Object.fromEntries(names.map((name) => [name, versions[name]]))

const createManifest = (name: string) => ({
  name,
  private: true,
  type: 'module',
  engines: workspace.engines,
  scripts: {
    dev: 'tsx watch --clear-screen=false src/main.ts --dev --storage .quorate',
    test: 'tsc && tsx --test src/*.test.ts',
    build: `quorate-build src/main.ts dist/${name}.mjs`,
  },
  dependencies: pickVersions('zod'),
  devDependencies: pickVersions('@types/node', 'esbuild', 'tsx', 'typescript'),
})

const tsconfig = {
  compilerOptions: {
    target: 'ESNext',
    module: 'NodeNext',
    types: ['node'],
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    skipLibCheck: true,
  },
  include: ['src'],
}

async function writeProject(folder: string, name: string): Promise<void> {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }

  for (const path of readdirSync(template, { recursive: true, encoding: 'utf8' })) {
    if (statSync(join(template, path)).isFile()) {
      write(path, readFileSync(join(template, path), 'utf8').replaceAll('my-service', name))
    }
  }

  write('package.json', `${JSON.stringify(createManifest(name), null, 2)}\n`)
  write('tsconfig.json', `${JSON.stringify(tsconfig, null, 2)}\n`)

  await installUnpublished(folder)
}

const cli = createCli(
  'npm run create --',
  'Creates a project with a service, a test, and the scripts dev, test and build. It does not need this clone afterwards.',
)
  .argument('<folder>', 'a new or empty folder, whose name becomes the name of the service')
  .action(async (argument) => {
    // npm runs scripts at the root of the clone.
    const folder = resolve(process.env['INIT_CWD'] ?? '', argument)
    const name = basename(folder)

    // The name must also be valid for a Unix user and a systemd unit.
    if (!/^[a-z][a-z0-9-]{0,30}$/.test(name) || name === 'quorate') {
      throw new UsageError(
        `The folder's name must have up to 31 lower-case letters, digits and dashes, start with a letter, and not be 'quorate' (got '${name}').`,
      )
    }
    if (existsSync(folder) && readdirSync(folder).length > 0) {
      throw new UsageError(`${folder} is not empty. Name a new folder.`)
    }

    mkdirSync(folder, { recursive: true })
    await writeProject(folder, name).catch((error) => {
      // The next attempt needs an empty folder.
      for (const file of readdirSync(folder)) rmSync(join(folder, file), { recursive: true })
      throw error
    })

    console.log(`Created ${folder}. Edit its src/service.ts, and run there:

  npm run dev    # three nodes and a playground
  npm test
  npm run build  # dist/${name}.mjs, for your hosts`)
  })

await main(cli)
