// Installs the whole repository into an empty project, from a git URL and from the tarball of `npm pack`, and runs
// the README's programs there. It also checks what the npm scripts install into a fresh clone.

import { spawn } from 'node:child_process'
import { cpSync, existsSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterTest } from '@quorate/test-support/cluster-test'
import { readReadmePrograms } from '@quorate/test-support/readme-programs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { follow } from '@quorate/test-support/terminal'
import { outcomeOf, run, tool } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { equal, is, match } from 'uvu/assert'

const test = clusterTest('an installation with one command')
const npmOptions = ['--prefer-offline', '--no-audit', '--no-fund']
const readme = readFileSync(join(root, 'README.md'), 'utf8')
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

/** A repository with the files of the working tree, which may have changes that are not committed. */
const repository = temporaryFolder('repository')
const gitUrl = `git+file://${repository}`

test.before(async () => {
  const listing = await run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'])
  const paths = listing.split('\0').filter((path) => path !== '' && existsSync(join(root, path)))
  for (const path of paths) cpSync(join(root, path), join(repository, path), { verbatimSymlinks: true })

  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid']
  await run('git', ['init', '--quiet'], repository)
  await run('git', ['add', '--all'], repository)
  await run('git', [...author, 'commit', '--quiet', '--message', 'test'], repository)
})

function createProject(): string {
  const project = temporaryFolder('installed')
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  writeFileSync(join(project, '.npmrc'), 'allow-git=root\n')
  for (const [name, text] of readReadmePrograms(readme)) writeFileSync(join(project, name), text)
  return project
}

/** Moves a project without its dependencies, as a colleague's clone would have it, and installs them again. */
async function reinstallElsewhere(project: string): Promise<string> {
  const copy = temporaryFolder('copied')
  rmSync(join(project, 'node_modules'), { recursive: true })
  cpSync(project, copy, { recursive: true })
  rmSync(project, { recursive: true })

  await run('npm', ['ci', ...npmOptions], copy)
  return copy
}

/** Starts an installed command without npx, which would not pass on the signal that stops it. */
function start(project: string, command: string, ...args: string[]) {
  const binFolder = join(project, 'node_modules/.bin')
  const env = { ...process.env, PATH: `${binFolder}:${process.env['PATH']}` }
  return follow(spawn(join(binFolder, command), args, { cwd: project, env }))
}

async function checkTypes(project: string): Promise<void> {
  const nodeTypes = ['--types', 'node', '--typeRoots', join(root, 'node_modules/@types')]
  const options = ['--strict', '--noEmit', '--skipLibCheck', '--allowImportingTsExtensions', ...nodeTypes]
  writeFileSync(
    join(project, 'wrong.ts'),
    readFileSync(join(project, 'main.ts'), 'utf8').replace('.add', '.ad'),
  )

  const files = ['main.ts', 'replica.ts', 'wrong.ts']
  const { output } = await outcomeOf(tool('tsc'), [...options, '--module', 'nodenext', ...files], project)

  match(output, /^wrong\.ts\S+ error .*'ad' does not exist.*\n$/)
}

async function checkPrograms(project: string): Promise<void> {
  is(await run(process.execPath, ['main.ts'], project), '1\n2\n2\n')
  match(await run('npx', ['quorate', '--version'], project), version)
  for (const command of ['quorate-build', 'quorate-cluster', 'quorate-simulate']) {
    match(await run('npx', [command, '--help'], project), `Usage: ${command}`)
  }

  await checkCluster(project)
  await checkDevServer(project)
}

async function checkCluster(project: string): Promise<void> {
  await using cluster = start(
    project,
    'quorate-cluster',
    '--folder',
    temporaryFolder('nodes'),
    'node',
    'replica.ts',
  )

  for (const nodeid of [1, 2, 3]) await cluster.expect(new RegExp(`^${nodeid}\\| \\d+\\n`, 'm'))
}

async function checkDevServer(project: string): Promise<void> {
  await using server = start(project, 'quorate', 'serve', '--dev', '--port', '0')
  const url = await server.expect(/QUORATE_URL="(\S+)/)
  const token = await server.expect(/QUORATE_TOKEN=(\S+)\n/)
  const quorate = (...args: string[]) =>
    run('npx', ['quorate', ...args, '--url', url, '--token', token], project)

  await quorate('kv', 'put', 'greeting', 'Hello')

  match(await quorate('kv', 'get', 'greeting'), 'Hello')
  match(await (await fetch(url)).text(), '<script')
}

const sources = {
  'a git URL': async () => gitUrl,

  async 'the tarball'(project: string) {
    const clone = temporaryFolder('clone')
    await run('git', ['clone', '--quiet', repository, clone])

    const name = await run('npm', ['pack', '--silent', '--pack-destination', project], clone)
    return `./${name.trim()}`
  },
}

for (const [name, prepareSource] of Object.entries(sources)) {
  let project = ''

  test(`${name} installs the packages, their types and the commands`, async () => {
    project = createProject()

    await run('npm', ['install', ...npmOptions, await prepareSource(project)], project)

    await checkTypes(project)
    await checkPrograms(project)
  })

  test(`a copy of a project with ${name} works after npm ci`, async () => {
    await checkPrograms(await reinstallElsewhere(project))
  })
}

test('a command for users installs no tools, another command adds them, and they stay', async () => {
  const clone = temporaryFolder('clone')
  await run('git', ['clone', '--quiet', repository, clone])
  const runExample = () => run('npm', ['run', '--silent', 'example', '--', 'sum'], clone)
  const hasTools = () => existsSync(join(clone, 'node_modules/uvu'))

  is(await runExample(), '1\n2\n2\n')
  is(hasTools(), false)

  await run('npm', ['test', '--', 'examples/sum'], clone)
  is(hasTools(), true)

  // As after `git pull`, a newer lockfile makes the next command install again.
  utimesSync(join(clone, 'pnpm-lock.yaml'), new Date(), new Date())
  await runExample()
  is(hasTools(), true)
})

test('npx runs quorate from the git URL', async () => {
  match(await run('npx', ['--prefer-offline', '--yes', gitUrl, '--version'], createProject()), version)
})

test('if npm may not run scripts, the commands explain that nothing was built', async () => {
  const project = createProject()
  await run('npm', ['install', '--ignore-scripts', ...npmOptions, gitUrl], project)

  const { end, errors } = await outcomeOf('npx', ['quorate', '--version'], project)

  equal([end, errors.includes('without --ignore-scripts')], [1, true], errors)
})

test.run()
