// Prepares the host for a benchmark: compiles C programs that use libcpg, and installs Debian packages.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { install, missingPackages } from '../../scripts/install-packages.ts'

const cpgHeader = '/usr/include/corosync/cpg.h'
const peerSource = new URL('../transport/peer.c', import.meta.url)

export interface CompiledPeer {
  readonly binary: string
  readonly gccVersion: string
}

/**
 * Runs a command-line tool and returns its output, or `undefined` if the tool is not installed.
 *
 * @throws {Error} if the tool fails
 */
export function runTool(tool: string, ...args: string[]): string | undefined {
  const { error, status, stdout, stderr } = spawnSync(tool, args, { encoding: 'utf8' })
  if (error !== undefined) {
    if ('code' in error && error.code === 'ENOENT') return undefined
    throw error
  }

  if (status !== 0) throw new Error(`${tool} ${args.join(' ')} failed: ${stderr.trim()}`)
  return stdout.trim()
}

/**
 * Compiles a C file into `folder`, and returns the path of the binary.
 *
 * @throws {Error} if libcpg's header is missing and cannot be installed, or the source does not compile
 */
export function compile(source: URL, folder: string): string {
  ensureCpgHeader()

  const binary = join(folder, basename(source.pathname, '.c'))
  runTool('gcc', '-O2', '-Wall', '-Wextra', '-Werror', '-o', binary, fileURLToPath(source), '-lcpg')
  return binary
}

function ensureCpgHeader(): void {
  if (existsSync(cpgHeader)) return

  install(['libcpg-dev'])
  if (!existsSync(cpgHeader)) throw new Error(`${cpgHeader} is missing, although libcpg-dev is installed.`)
}

/**
 * Compiles transport/peer.c into `folder`. Returns `undefined` if there is no compiler.
 *
 * @throws {Error} for the same reasons as `compile`
 */
export function compilePeer(folder: string, progress: (line: string) => void): CompiledPeer | undefined {
  const gccVersion = runTool('gcc', '-dumpfullversion')
  if (gccVersion === undefined) {
    progress('There is no C compiler, so the C program is not measured. On Debian, run: apt-get install gcc')
    return undefined
  }

  return { binary: compile(peerSource, folder), gccVersion }
}

export function installMissingPackages(names: readonly string[]): void {
  const missing = missingPackages(names)
  if (missing.length > 0) install(missing)
}

export function packageVersion(name: string): string {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query fills it in
  return runTool('dpkg-query', '--show', '--showformat=${Version}', name) ?? 'unknown'
}
