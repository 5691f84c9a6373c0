// Runs the npm scripts: installs missing dependencies, and then starts a tool or a program. Most programs run
// from their sources. Benches use the built packages, because loading sources makes them a tenth slower.
// Tests run on the files that `test/compile.mjs` has compiled.

import { spawn, spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { bootstrap, root } from './bootstrap.mjs'

const programs = {
  start: 'services/quorate/start/main.ts',
  create: 'scripts/create.ts',
  example: `examples/${process.argv[3]}/main.ts`,
  test: 'scripts/test.ts',
  check: 'scripts/check.ts',
  coverage: 'scripts/coverage.ts',
  bench: 'scripts/bench.ts',
  simulate: 'scripts/simulate.ts',
  'simulate:services': 'scripts/simulate-services.ts',
  nemesis: 'scripts/nemesis.ts',
  golden: 'services/quorate/golden/record.ts',
  docs: 'scripts/docs.ts',
  embed: 'scripts/embed.ts',
  pack: 'scripts/pack.ts',
  release: 'scripts/release.ts',
  recording: 'scripts/recording.ts',
  'package:deb': 'scripts/package-deb.ts',
}
const buildPage = ['vite', 'build', 'packages/page', '--logLevel', 'warn']
const tools = {
  fix: [['biome', 'check', '--write']],
  build: [['tsc', '-b', 'tsconfig.build.json'], buildPage],
}

const [name, ...rest] = process.argv.slice(2)
const names = Object.keys({ ...programs, ...tools })
if (!names.includes(name)) {
  console.error(`Unknown program ${name ?? '(none)'}. Choose one of: ${names.join(', ')}`)
  process.exit(2)
}

if (name === 'example') {
  const examples = readdirSync(join(root, 'examples')).filter((each) => !each.includes('.'))
  const chosen = rest.shift()
  if (!examples.includes(chosen)) {
    console.error(`Usage: npm run example -- NAME [--dev]\nThe names are: ${examples.join(', ')}`)
    process.exit(chosen === '--help' ? 0 : 2)
  }
}

const options = { cwd: root, stdio: 'inherit' }
const fromSources = ['--import', 'tsx', '--conditions=@quorate/source']

/**
 * Runs tools of the workspace, and ends this process if one fails. `rest` has more arguments for the first
 * tool.
 */
function runTools([[tool, ...args], ...others], rest = []) {
  const { status } = spawnSync(join(root, 'node_modules/.bin', tool), [...args, ...rest], options)
  if (status !== 0) process.exit(status ?? 1)
  if (others.length > 0) runTools(others)
}

/** Builds or compiles what the program needs. Returns the options of Node.js with which to start it. */
async function prepare() {
  if (name === 'bench') {
    runTools(tools.build)
    return ['--import', 'tsx']
  }
  // `npm start` serves the built page, and prints commands that need the built program.
  if (name === 'start') {
    console.error('Building the program and its web page ...')
    runTools(tools.build)
  }
  // The playground needs the built page.
  if (name === 'example' && rest.includes('--dev')) runTools([buildPage])
  if (!['test', 'check', 'coverage'].includes(name)) return fromSources
  const { compileWorkspace } = await import('./test/compile.mjs')
  await compileWorkspace()
  const { testArguments } = await import('./test/hooks.mjs')
  return testArguments
}

bootstrap()
if (name in tools) {
  runTools(tools[name], rest)
  process.exit()
}
const loader = await prepare()
const closedPipe = ['--import', new URL('closed-pipe.mjs', import.meta.url).href]
// If this process dies, the IPC channel closes. The test runner then stops all processes that it has started.
const stdio = loader.includes('tsx') ? 'inherit' : ['inherit', 'inherit', 'inherit', 'ipc']
const command = [...closedPipe, ...loader, join(root, programs[name]), ...rest]
const child = spawn(process.execPath, command, { ...options, stdio })
// Ctrl-C in a terminal reaches the child as well. This process only has to outlive it.
process.on('SIGINT', () => {})
process.on('SIGTERM', () => child.kill('SIGTERM'))
child.on('exit', (code, signal) => {
  process.exitCode = signal === null ? (code ?? 1) : 1
})
