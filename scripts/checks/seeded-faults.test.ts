// Checks that every seeded fault still applies to the current sources.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { changesOf, seededFaultNames } from '../../packages/core/seeded-faults/catalogue.ts'
import { faultyText } from '../../packages/core/seeded-faults/faulty-copy.ts'
import { allFaults, applyChanges } from '../simulate/faulty-bundle.ts'

test('each seeded fault replaces a unique string, and the result compiles', async () => {
  const folder = temporaryFolder('seeded-faults')

  for (const fault of seededFaultNames) {
    for (const { file } of changesOf(fault)) {
      const path = join(folder, fault, file)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, faultyText(fault, file))
    }
  }

  const config = {
    extends: join(root, 'tsconfig.json'),
    compilerOptions: {
      // A changed file imports the other changed files of its fault, and otherwise the unchanged sources.
      rootDirs: [join(root, 'packages/core/src'), ...seededFaultNames],
      typeRoots: [join(root, 'node_modules/@types')],
      allowUnreachableCode: true,
      noUnusedLocals: false,
      noUnusedParameters: false,
    },
    include: ['**/*.ts'],
  }
  symlinkSync(join(root, 'packages/core/node_modules'), join(folder, 'node_modules'))
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config))

  await run(tool('tsc'), ['-p', folder])
})

test('each seeded fault in the services replaces a unique string', () => {
  for (const { changes } of Object.values(allFaults)) {
    for (const { file } of changes) applyChanges(file, changes)
  }
})

test.run()
