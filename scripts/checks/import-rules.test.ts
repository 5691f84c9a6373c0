// Tests biome.json's rules for imports, globals and braces: the linter must report every violation, and
// nothing else.

import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { tool } from '@quorate/test-support/tools'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'

/** A line of code, and the path of the file that contains it. */
type Probe = readonly [path: string, line: string]

const core = 'packages/core/src'
const protocol = `${core}/protocol/round/probe.ts`

/** Lines that must be reported, by the rule that they break. */
const violations: Readonly<Record<string, readonly Probe[]>> = {
  'style/noRestrictedImports': [
    ['test/probe.ts', "import '../packages/core/src/ports/transport.ts'"],
    ['test/deep/er/probe.ts', "import '../../../packages/core/dist/index.js'"],
    ['bench/probe.ts', "import '../packages/core/src/index.ts'"],
    ['examples/chat/probe.ts', "import '../../packages/core/src/index.ts'"],
    [`${core}/probe.ts`, "import '../../corosync-ffi/src/index.ts'"],
    ['services/store/src/probe.ts', "import '../../server/src/listen.ts'"],
    ['services/locks/src/probe.ts', "import '@quorate/server/internal'"],
    ['services/jobs/src/runner/probe.ts', "export type { X } from '@quorate/core/internal'"],
    ['services/store/src/server/probe.ts', "import '@quorate/server/internal/deep/x'"],
    ['services/page/app/probe.ts', "import 'node:fs'"],
    ['services/page/app/probe.ts', "import '@quorate/core'"],
    ['services/page/app/probe.ts', "import '@quorate/core/internal/tools'"],
    [protocol, "import '@quorate/lease'"],
    [protocol, "import 'node:assert'"],
    [protocol, "import '../../ports/transport.ts'"],
    [protocol, "import '../../replica/loop/loop.ts'"],
    [`${core}/machine/probe.ts`, "import '../protocol/engine.ts'"],
    [`${core}/model/probe.ts`, "import '../protocol/engine.ts'"],
    [`${core}/wire/probe.ts`, "import '../machine/define/define-machine.ts'"],
    [`${core}/ports/probe.ts`, "import '../replica/loop/loop.ts'"],
  ],
  'style/noRestrictedGlobals': [
    [protocol, 'export const now: number = Date.now()'],
    [protocol, 'export const now: Date = new Date()'],
    [protocol, 'export const now: number = performance.now()'],
    [protocol, 'setTimeout(() => {}, 1)'],
    [protocol, 'setInterval(() => {}, 1)'],
    [protocol, 'setImmediate(() => {})'],
    [protocol, 'queueMicrotask(() => {})'],
    [protocol, 'console.log(1)'],
    [protocol, 'export const id: string = crypto.randomUUID()'],
    [protocol, 'export const later: Promise<number> = Promise.resolve(1)'],
  ],
  'nursery/noJsRestrictedProperties': [[protocol, 'export const x: number = Math.random()']],
  'nursery/noFloatingPromises': [
    ['scripts/probe.ts', 'async function f(): Promise<void> {}\nf()'],
    [`${core}/probe.ts`, 'Promise.resolve(1)'],
  ],
  'suspicious/noFocusedTests': [['test/probe.test.ts', "test.only('x', () => {})"]],
  'suspicious/noImportCycles': [[`${core}/probe.ts`, "import { x } from './partner.ts'\nexport const y = x"]],
  'correctness/noUndeclaredDependencies': [
    [`${core}/probe.ts`, "export { x } from '@quorate/cmap-config'"],
    [`${core}/probe.ts`, "import type { X } from '@quorate/cmap-config'"],
    ['services/client/src/probe.ts', "import '@quorate/core'"],
    ['services/page/app/probe.ts', "import '@quorate/locks'"],
    ['services/server/src/probe.ts', "import '@quorate/locks'"],
    [`${core}/probe.ts`, "import 'uvu'"],
    ['packages/storage/src/probe.ts', "import '@quorate/testkit/internal/simulation'"],
    ['services/locks/src/probe.ts', "import '@quorate/testkit'"],
    ['services/store/src/probe.ts', "import '@quorate/testkit'"],
  ],
  plugin: [
    ['scripts/probe.ts', "import 'koffi'"],
    ['test/probe.test.ts', "import 'koffi/indirect'"],
    ['examples/chat/probe.ts', "import('koffi')"],
    ['packages/cpg-transport/src/probe.test.ts', "import 'koffi'"],
    ['test/probe.ts', 'if (a)\n  b()'],
    ['test/probe.ts', 'if (a)\n  b()\nelse c()'],
    ['test/probe.ts', 'if (a) b()\nelse\n  c()'],
    ['test/probe.ts', 'if (a) b()\nelse if (c)\n  d()'],
    ['test/probe.ts', 'for (;;)\n  a()'],
    ['test/probe.ts', 'for (const a in b)\n  c(a)'],
    ['test/probe.ts', 'for (const a of b)\n  c(a)'],
    ['test/probe.ts', 'while (a)\n  b()'],
  ],
}

const allowed: readonly Probe[] = [
  ['packages/corosync-ffi/src/probe.ts', "import 'koffi'"],
  ['packages/storage/src/probe.ts', "import '@quorate/core/ports'"],
  [`${core}/replica/probe.ts`, "import '@quorate/lease'"],
  ['services/page/app/probe.ts', "import 'preact'"],
  ['services/page/app/probe.ts', "import '@quorate/core/cron'"],
  ['services/page/app/probe.ts', "import '@quorate/client/base'"],
  ['services/page/app/probe.ts', "export type { LockInfo } from '@quorate/client'"],
  ['services/locks/src/probe.ts', "import '@quorate/server'"],
  ['services/store/src/etcd/probe.ts', "import '@quorate/server/internal'"],
  ['services/locks/src/probe.test.ts', "import '@quorate/server/internal'"],
  ['services/locks/src/probe.test.ts', "import '@quorate/testkit'"],
  ['services/locks/simulation/probe.ts', "import '@quorate/testkit'"],
  [`${core}/probe.test.ts`, "import '@quorate/core/contracts'"],
  [`${core}/deep/probe.ts`, "import '../ports/transport.ts'"],
  [`${core}/deep/probe.ts`, "import 'node:assert'"],
  [`${core}/deep/probe.ts`, 'export const now: number = Date.now() + Math.random()'],
  ['test/probe.ts', "import '@quorate/core'"],
  [protocol, 'export const x: number = Math.floor(2.5)'],
  [protocol, "import '../state.ts'"],
  [`${core}/protocol/round/probe.test.ts`, "import 'node:assert'\nexport const x: number = Math.random()"],
  ['test/probe.ts', 'if (a) b()\nelse if (c) d()\n// A comment.\nelse e()'],
  ['test/probe.ts', 'for (const a of b) if (a) c()'],
]

/** Writes a probe into a separate file, because the linter's reports name only files. Returns the path. */
function writeProbe(folder: string, [path, line]: Probe, index: number): string {
  const uniquePath = path.replace('probe', `probe-${index}`)
  mkdirSync(dirname(join(folder, uniquePath)), { recursive: true })
  writeFileSync(join(folder, uniquePath), `${line}\n`)
  return uniquePath
}

/** Lints `probes` with the workspace's configuration. Returns the rules that each of them breaks. */
function lintProbes(probes: readonly Probe[]): string[][] {
  const folder = temporaryFolder('import-rules')
  for (const path of ['biome.json', 'scripts/checks/braces.grit', 'scripts/checks/native-calls.grit']) {
    cpSync(join(root, path), join(folder, path))
  }
  for (const path of ['.', ...packageFolders]) {
    const manifest = join(path, 'package.json')
    cpSync(join(root, manifest), join(folder, manifest), { recursive: true })
  }

  const paths = probes.map((probe, index) => writeProbe(folder, probe, index))

  // This file closes the cycle with the probe that imports it.
  const cycleProbe = paths[probes.findIndex(([, line]) => line.includes('partner'))] ?? ''
  writeFileSync(join(folder, core, 'partner.ts'), `export { y as x } from './${basename(cycleProbe)}'\n`)

  const flags = ['--vcs-enabled=false', '--reporter=github', '--max-diagnostics=none']
  const { stdout } = spawnSync(tool('biome'), ['lint', ...flags, '.'], { cwd: folder, encoding: 'utf8' })
  const diagnostics = [...stdout.matchAll(/title=(?:lint\/)?([^,]+),file=([^,]+),/g)]
  return paths.map((path) =>
    diagnostics
      .filter(([, , file]) => file?.endsWith(`/${path}`) || file === path)
      .map(([, rule]) => rule ?? ''),
  )
}

const probes = Object.entries(violations).flatMap(([rule, lines]) => lines.map((probe) => ({ rule, probe })))
const brokenRules = lintProbes([...probes.map(({ probe }) => probe), ...allowed])

for (const [index, { rule, probe }] of probes.entries()) {
  test(`${probe.join(': ')} breaks ${rule}`, () => is(brokenRules[index]?.includes(rule), true))
}

for (const [index, probe] of allowed.entries()) {
  test(`${probe.join(': ')} is allowed`, () => equal(brokenRules[probes.length + index], []))
}

test.run()
