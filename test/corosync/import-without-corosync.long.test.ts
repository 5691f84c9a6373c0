// Importing a package loads no native code, so it also works on a host without Corosync. Only a connection
// needs Corosync's client libraries. If one is missing, the error names the package to install.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'

/**
 * Import specifiers of all packages, such as `@quorate/core/contracts`. Only bundlers use `./bundle`, and
 * `./internal/*` has only types.
 */
const entryPoints = packageFolders.flatMap((folder) => {
  const { name, exports } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
  return Object.keys(exports)
    .filter((path) => path !== './bundle' && path !== './internal/*')
    .map((path) => `${name}${path.slice(1)}`)
})

const script = `
  import { readFileSync } from 'node:fs'
  for (const entryPoint of ${JSON.stringify(entryPoints)}) await import(entryPoint)
  const nativeLibraries = () =>
    [...new Set(readFileSync('/proc/self/maps', 'utf8').match(/[^/]*(koffi|libcpg|libquorum|libvotequorum|libcmap)[^/]*$/gm))]
  const { Cmap, CmapConnection, configuredTotem, liveConfig, MemoryMap } = await import('@quorate/cmap-config')
  const { Cpg, Quorum, VoteQuorum } = await import('@quorate/cpg-transport')
  const map = new MemoryMap({ 'totem.token': 1500 })
  const config = await liveConfig({ map, ...configuredTotem })
  await config.close()
  const loadedBefore = nativeLibraries()
  const connect = [Cpg, Quorum, VoteQuorum, CmapConnection, Cmap].map((type) => () => type.open())
  connect.push(async () => liveConfig({ map: await Cmap.open(), ...configuredTotem }))
  const errors = []
  for (const each of connect) {
    await each().then(() => errors.push(null), ({ code, message }) => errors.push({ code, message }))
  }
  console.log(JSON.stringify({ loadedBefore, loadedAfter: nativeLibraries(), tokenMs: config.value.tokenMs, errors }))`

interface Outcome {
  /** Native libraries that were loaded before the first attempt to connect. */
  readonly loadedBefore: readonly string[]

  /** Native libraries that were loaded after all attempts. */
  readonly loadedAfter: readonly string[]

  /** Value from the in-memory map. */
  readonly tokenMs: number

  /** The error of each attempt; `null` if it succeeded. */
  readonly errors: readonly ({ readonly code: string; readonly message: string } | null)[]
}

/**
 * Runs the script. `wrapper` is a command that runs the command line after it, such as
 * `['unshare', '--mount']`.
 */
function run(wrapper: readonly string[] = []): Outcome {
  const commandLine = [...wrapper, process.execPath, ...process.execArgv, '--input-type=module', '-e', script]
  const [file = '', ...args] = commandLine

  const { status, stdout, stderr } = spawnSync(file, args, { encoding: 'utf8' })
  is(status, 0, stderr)

  return JSON.parse(stdout)
}

/** Returns the paths of Corosync's client libraries that are installed here. */
function installedLibraries(): string[] {
  const { stdout } = spawnSync('/sbin/ldconfig', ['-p'], { encoding: 'utf8' })
  const lines = (stdout ?? '').split('\n').filter((line) => /lib(cpg|quorum|votequorum|cmap)\.so/.test(line))
  return lines.map((line) => line.split(' => ')[1] ?? '')
}

test('neither importing the packages nor reading an in-memory map loads a native library', () => {
  ok(entryPoints.includes('@quorate/core/contracts'))

  const { loadedBefore, loadedAfter, tokenMs } = run()
  is(tokenMs, 1500)
  equal(loadedBefore, [])
  // Connecting does load native code, which shows that the script can detect it.
  match(loadedAfter.join(), 'koffi')
})

const canHide = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0
const hidingTest = canHide ? test : test.skip
if (!canHide) console.log('The test with a missing client library is skipped. It needs root and unshare.')

hidingTest('if a client library is missing, connecting fails and names the package to install', () => {
  const hideCommands = installedLibraries().map((file) => `mount --bind /dev/null ${file}`)

  const { errors, tokenMs } = run([
    'unshare',
    '--mount',
    'sh',
    '-c',
    [...hideCommands, 'exec "$@"'].join(' && '),
    'sh',
  ])

  is(tokenMs, 1500)

  // One package for each connection attempt in `script`, in order.
  const debianPackages = ['libcpg4', 'libquorum5', 'libvotequorum8', 'libcmap4', 'libcmap4', 'libcmap4']
  equal(
    errors.map((error) => error?.code),
    debianPackages.map(() => 'LIBRARY_MISSING'),
  )

  debianPackages.forEach((name, i) => {
    match(errors[i]?.message ?? '', `apt-get install ${name}`)
  })
})

test.run()
