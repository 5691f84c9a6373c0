// Tests the project that `npm run create` generates, with its own scripts and with common third-party tools.
// Needs the npm registry.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { outcomeOf, run, tool } from '@quorate/test-support/tools'
import { packageFolders, pathsBelow, root } from '@quorate/test-support/workspace'
import { chromium } from 'playwright-core'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { hangLimitMs, waitUntil } from '../test/support/wait-until.ts'

const parent = temporaryFolder('own-project')
const folder = join(parent, 'tickets')
const workspace = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const tools = JSON.parse(readFileSync(join(root, 'scripts/tools/package.json'), 'utf8'))
const vitestVersion = tools.devDependencies.vitest
const shell = (commands: string, cwd = folder) => run('sh', ['-ec', commands], cwd)
const create = (name: string) => outcomeOf('npm', ['--prefix', root, 'run', 'create', '--', name], parent)

/** Runs a command that starts a playground, as in a terminal. */
function startPlayground(command: string, cwd = folder) {
  const child = spawn('sh', ['-c', command], { cwd, detached: true })
  const exit = once(child, 'close')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))

  return {
    /** Waits until the playground has started or restarted. */
    async started() {
      await waitUntil(() => /in a browser|Error/.test(output) || child.exitCode !== null)

      const [, url, page] = /Node 1 listens on (\S+).*Open (\S+)/s.exec(output) ?? []
      ok(page, output)

      output = ''
      return { url, page }
    },
    async [Symbol.asyncDispose]() {
      if (child.exitCode === null) process.kill(-(child.pid as number), 'SIGINT')
      await exit
    },
  }
}

/** Returns the first of four free ports, below the ephemeral range that other tests use. */
async function findPorts(first = 20_000 + (process.pid % 10_000)): Promise<number> {
  const servers = [0, 1, 2, 3].map((offset) => createServer().listen(first + offset, '127.0.0.1'))
  const outcomes = await Promise.allSettled(servers.map((server) => once(server, 'listening')))
  for (const server of servers) server.close()
  return outcomes.every(({ status }) => status === 'fulfilled') ? first : findPorts(first + 4)
}

test('a single command creates a project whose tests pass', async () => {
  const { end, errors } = await create('tickets')
  is(end, 0, errors)

  match(await shell('npm test'), /pass 3\n/)
})

const managers = {
  npm: 'npm',
  pnpm: `npx --yes ${workspace.packageManager}`,
  'yarn 1': 'npx --yes yarn@1.22.22',
  'yarn 4': 'npx --yes --package @yarnpkg/cli-dist@4.19.0 yarn',
}

for (const [name, manager] of Object.entries(managers)) {
  test(`${name} installs, tests and builds the project without fetching Quorate from a registry`, async () => {
    const requests: unknown[] = []
    await using scopeRegistry = createHttpServer((request, response) => {
      requests.push(request.url)
      response.writeHead(404).end()
    }).listen(0, '127.0.0.1')
    await once(scopeRegistry, 'listening')
    const url = `http://127.0.0.1:${(scopeRegistry.address() as AddressInfo).port}`

    const copy = temporaryFolder('manager')
    cpSync(folder, copy, {
      recursive: true,
      filter: (path) => !/node_modules$|package-lock.json$/.test(path),
    })
    writeFileSync(join(copy, '.npmrc'), `@quorate:registry=${url}\n`)

    const registry = (await shell('npm config get registry')).trim()
    // The shared cache of Yarn 1 would return an earlier tarball with the same name.
    appendFileSync(join(copy, '.yarnrc'), `registry "${registry}"\ncache-folder "${copy}/.yarn/cache"\n`)
    const lines = [
      `npmRegistryServer: ${registry}`,
      `npmScopes: { quorate: { npmRegistryServer: "${url}" } }`,
      `unsafeHttpWhitelist: ["*"]`,
      'enableImmutableInstalls: false',
    ]
    appendFileSync(join(copy, '.yarnrc.yml'), `${lines.join('\n')}\n`)

    const commands = ['install', 'run test', 'run build'].map((command) => `${manager} ${command}`)
    match(await shell(commands.join('; '), copy), /pass 3\n/)

    const code = readFileSync(join(copy, 'dist/tickets.mjs'), 'utf8')
    for (const cpu of ['x64', 'arm64']) ok(code.includes(`/linux_${cpu}/koffi.node\n`), cpu)
    match(await shell('dist/tickets.mjs --help', copy), 'Usage: tickets')
    equal(requests, [])
  })
}

test('a non-empty folder or an invalid service name is rejected', async () => {
  for (const name of ['tickets', "Ann's", 'quorate']) is((await create(name)).end, 2, name)
  equal(readdirSync(parent), ['tickets'])
})

test("the project can import everything that the documentation's examples import", async () => {
  const pages = [
    ...packageFolders.map((packageFolder) => `${packageFolder}/README.md`),
    ...pathsBelow('docs/framework', '.md'),
    ...pathsBelow('docs/services', '.md'),
  ]
  const names = pages.flatMap(
    (page) =>
      readFileSync(join(root, page), 'utf8').match(/(?<= from )'(@quorate|quorate|zod)\b.*'$/gm) ?? [],
  )
  writeFileSync(join(folder, 'imports.js'), names.map((name) => `import ${name}\n`).join(''))

  await shell('node imports.js')
})

test('npm run build produces a single file with native code for x64 and arm64', async () => {
  await shell('npm run build')

  equal(readdirSync(join(folder, 'dist')), ['tickets.mjs'])

  const code = readFileSync(join(folder, 'dist/tickets.mjs'), 'utf8')
  // esbuild names each file that it includes in a comment.
  for (const cpu of ['x64', 'arm64']) ok(code.includes(`/linux_${cpu}/koffi.node\n`), cpu)
  match(await shell('dist/tickets.mjs --help'), 'Usage: tickets')
})

const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()
if (executablePath === '') {
  console.log('npm run dev is skipped. It needs a browser: apt-get install chromium.')
}
const browserTest = executablePath === '' ? test.skip : test

browserTest('under npm run dev, saving a file preserves the data and the open playground', async () => {
  await using dev = startPlayground(`npm run dev -- --port ${await findPorts()}`)
  const first = await dev.started()

  await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] })
  const page = await browser.newPage()
  page.setDefaultTimeout(hangLimitMs)
  await page.goto(first.page)

  const add = async (by: number, sum: number) => {
    is(await shell(`npx tsx src/main.ts call add ${by} --url ${first.url}`), `${sum}\n`)
    await page.getByRole('region', { name: 'Node 3' }).getByText(`add ${by}`).waitFor()
  }
  await add(1, 1)

  const file = join(folder, 'src/service.ts')
  appendFileSync(file, '// saved\n')
  equal(await dev.started(), first)
  await add(2, 3)

  writeFileSync(file, readFileSync(file, 'utf8').replace('{ value: 0 }', '{ value: 0, more: 1 }'))
  equal(await dev.started(), first)
  await add(4, 7)
})

test('with linked packages, --dev can write into a pipe', async () => {
  const linked = temporaryFolder('linked')
  symlinkSync(join(root, 'node_modules'), join(linked, 'node_modules'))
  const flags = '--bundle --packages=external --format=esm'
  await shell(`npx esbuild src/main.ts ${flags} --outfile=${linked}/service.mjs`)

  await using dev = startPlayground('NODE_PATH= node service.mjs --dev --port 0 | tee log', linked)
  await dev.started()
})

// The `vmForks` pool runs tests as jest does: in a separate realm, where `require` cannot load an ES module.
for (const pool of ['forks', 'vmForks']) {
  test(`the project's tests pass under vitest with the pool ${pool}`, async () => {
    cpSync(join(root, 'scripts/own-project'), folder, { recursive: true })
    await run(tool('vitest'), ['run', '--pool', pool], folder)

    // Later tests run vitest with its defaults.
    rmSync(join(folder, 'vitest.config.js'))
  })
}

/**
 * Writes the two files that the testing guide shows for a service with its clients, and the example that
 * they use.
 */
async function writeSimulation(): Promise<string> {
  const guide = readFileSync(join(root, 'docs/framework/testing.md'), 'utf8')
  const section = guide.slice(guide.indexOf('## Services with their clients'))
  const [simulation = '', tests = ''] = section.match(/(?<=```ts\n).*?(?=```)/gs) ?? []

  cpSync(join(root, 'examples/seats/service.ts'), join(folder, 'src/examples/seats/service.ts'))
  writeFileSync(join(folder, 'src/simulation.ts'), simulation)
  writeFileSync(join(folder, 'src/simulation.test.ts'), tests)
  await shell('npm install --prefer-offline jose@6')
  return tests
}

test('the simulation in the testing guide passes under node:test and vitest, and a failure can be replayed', async () => {
  const tests = await writeSimulation()
  match(await shell('npm test'), /buy: .*succeeded: [1-9].*pass 4\n/s)

  const src = join(folder, 'src')
  writeFileSync(join(src, 'simulation.test.ts'), tests.replace("'node:test'", "'vitest'"))
  await shell(`npm install --prefer-offline --save-dev vitest@${vitestVersion}`)
  const vitest = (pool: string) => outcomeOf('npx', ['vitest', 'run', 'simulation', '--pool', pool], src)

  for (const pool of ['forks', 'vmForks']) {
    const { end, output, errors } = await vitest(pool)
    is(end, 0, output + errors)
    match(output, /buy: .*succeeded: [1-9]/s)
  }
  await shell('npx quorate-simulate simulation.ts --seed 7', src)

  const file = join(src, 'simulation.ts')
  writeFileSync(file, readFileSync(file, 'utf8').replace('.length > 8', '.length > 1'))
  const failed = await vitest('forks')
  is(failed.end, 1)

  const [, seed = ''] = /--seed (\d+)/.exec(failed.errors) ?? []
  const replayed = await outcomeOf('npx', ['quorate-simulate', 'simulation.ts', '--seed', seed], src)
  is(replayed.end, 1)
  for (const { output, errors } of [failed, replayed]) match(output + errors, 'more than eight seats')

  rmSync(join(src, 'simulation.test.ts'))
  rmSync(file)
  rmSync(join(src, 'examples'), { recursive: true })
})

test('with the oldest supported zod, pageOf compiles, and the OpenAPI document has its schema', async () => {
  writeFileSync(
    join(folder, 'src/pages.ts'),
    `import { DevGroup, defineService, operationsOf, pageFields, pageOf } from '@quorate/server'
    import { z } from 'zod'
    import { machine } from './service.ts'
    const list = operationsOf<typeof machine>().query({
      summary: 'Lists',
      role: 'reader',
      input: z.object(pageFields),
      result: pageOf(z.object({ colour: z.string() })),
      run: () => ({ items: [], cursor: null }),
    })
    await using group = await DevGroup.open(defineService({ machine, queries: { list } }), { log: null })
    console.log(await (await fetch(group.url(1) + '/openapi.json')).text())`,
  )

  match(await shell('npm install --prefer-offline zod@4.3.5; npx tsc; npx tsx src/pages.ts'), '"colour"')
})

test('TypeScript 5.8 finds the client and its types with tsc --init --module nodenext', async () => {
  await shell('npm install --prefer-offline --save-dev typescript@5.8.3')
  const app = join(folder, 'app')
  mkdirSync(app)
  writeFileSync(join(app, 'package.json'), '{}')
  cpSync(join(folder, 'src/service.ts'), join(app, 'service.ts'))

  writeFileSync(
    join(app, 'main.ts'),
    `import { connect } from '@quorate/client'
    import type { service } from './service'
    const client = connect<typeof service>('http://127.0.0.1:1')
    const add = (): Promise<number> => client.submit.add(1)
    // @ts-expect-error
    const addText = () => client.submit.add('1')
    console.log(typeof client.submit.add)`,
  )

  const commands = 'PATH=../node_modules/.bin:$PATH; tsc --init --module nodenext; tsc; node main.js'
  match(await shell(commands, app), /function\n$/)
})

test.run()
