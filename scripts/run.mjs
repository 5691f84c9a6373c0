// The entry point of all npm scripts. It installs missing dependencies, and then starts a third-party tool or
// one of our scripts. Most scripts run from source, but benchmarks use the built packages, which are a tenth
// faster.

import { spawn, spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { bootstrap, root } from './bootstrap.mjs'
import { testArguments } from './test/hooks.mjs'

const scripts = {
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

const buildPage = ['vite', 'build', 'services/page', '--logLevel', 'warn']
const tools = {
  fix: [['biome', 'check', '--write']],
  build: [['tsc', '-b', 'tsconfig.build.json'], buildPage],
}

/** These commands are for users, and need none of the dependencies of scripts/tools. */
const lightCommands = ['start', 'create', 'embed', 'example', 'build', 'pack']

const [name, ...userArgs] = process.argv.slice(2)
const names = Object.keys({ ...scripts, ...tools })
if (!names.includes(name)) {
  console.error(`Unknown program ${name ?? '(none)'}. Choose one of: ${names.join(', ')}`)
  process.exit(2)
}

if (name === 'example') {
  const examples = readdirSync(join(root, 'examples')).filter((entry) => !entry.includes('.'))
  const chosen = userArgs.shift()
  if (!examples.includes(chosen)) {
    console.error(`Usage: npm run example -- NAME [--dev]\nThe names are: ${examples.join(', ')}`)
    process.exit(chosen === '--help' ? 0 : 2)
  }
}

const options = { cwd: root, stdio: 'inherit' }
const fromSources = ['--import', 'tsx', '--conditions=@quorate/source']

/** Runs the commands in order, and exits if one fails. `extraArgs` go to the first command only. */
function runTools(commands, extraArgs = []) {
  for (const [index, [tool, ...args]] of commands.entries()) {
    if (index === 0) args.push(...extraArgs)

    const { status } = spawnSync(join(root, 'node_modules/.bin', tool), args, options)
    if (status !== 0) process.exit(status ?? 1)
  }
}

/** Builds whatever the script needs, and returns the Node.js options with which to start it. */
function prepare() {
  if (name === 'bench') {
    runTools(tools.build)
    return ['--import', 'tsx']
  }

  // `npm start` serves the built page, and prints commands that need the built CLI.
  if (name === 'start') {
    console.error('Building the program and its web page ...')
    runTools(tools.build)
  }

  // The playground needs the built page.
  if (name === 'example' && userArgs.includes('--dev')) runTools([buildPage])

  return ['test', 'check', 'coverage'].includes(name) ? testArguments : fromSources
}

// The page of this example needs React.
const isSeatsExample = name === 'example' && process.argv[3] === 'seats'
bootstrap({ light: lightCommands.includes(name) && !isSeatsExample })

if (name in tools) {
  runTools(tools[name], userArgs)
  process.exit()
}

const loader = prepare()
const closedPipe = ['--import', new URL('closed-pipe.mjs', import.meta.url).href]

// If this process dies, the IPC channel closes. The test runner then stops all processes that it has started.
const stdio = loader.includes('tsx') ? 'inherit' : ['inherit', 'inherit', 'inherit', 'ipc']
const command = [...closedPipe, ...loader, join(root, scripts[name]), ...userArgs]
const child = spawn(process.execPath, command, { ...options, stdio })

// Ctrl-C in a terminal reaches the child as well. This process only has to outlive it.
process.on('SIGINT', () => {})
process.on('SIGTERM', () => child.kill('SIGTERM'))
child.on('exit', (code) => {
  process.exitCode = code ?? 1
})
