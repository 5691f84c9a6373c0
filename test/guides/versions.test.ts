// The migration in docs/framework/versions.md, as printed, on a running node whose group switches versions.

import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { transformSync } from 'esbuild'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { root } from '../support/workspace.ts'

/** Replaces the example's new group with one that an old build started, and whose switch is on hold. */
const openUpgradedReplica = `
  import { MemoryDisk } from '@quorate/core'

  export const printed = []
  const console = { log: (value) => printed.push(value) }

  async function openUpgradedReplica(options) {
    const disk = new MemoryDisk()
    const old = await openReplica({ ...options, machine: v1, storage: disk.open() })
    await old.admin.holdUpgrades()
    await old.close()
    return openReplica({ ...options, storage: disk.open() })
  }`

const switchAndAdd = `
  await Promise.all([replica.once('migrated'), replica.admin.releaseUpgrades()])
  await replica.submit.add(2)
  await replica.barrier()`

test("the guide's subscription continues through the switch", async () => {
  const page = readFileSync(join(root, 'docs/framework/versions.md'), 'utf8')
  const [, section = ''] = page.split('## Migrate the state')
  const [, example = ''] = section.split(/^```(?:ts)?$/m)
  const source = [
    openUpgradedReplica,
    example.replace('openReplica(', 'openUpgradedReplica('),
    switchAndAdd,
  ].join('\n')

  const folder = temporaryFolder('versions')
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  writeFileSync(join(folder, 'example.mjs'), transformSync(source, { loader: 'ts', target: 'node26' }).code)
  const { printed } = await import(join(folder, 'example.mjs'))

  // Each subscription starts with the current state, which for the new version is the migrated one.
  equal(printed, [0, 5, 5, 7])
})

test.run()
