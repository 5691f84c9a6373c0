import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import { manifestProblems, tarballProblems } from './published.ts'

const validFiles = ['package/README.md', 'package/LICENSE', 'package/package.json', 'package/dist/index.js']
const conditions = { types: './dist/index.d.ts', default: './dist/index.js' }

test('a tarball with documents and dist is valid', () => equal(tarballProblems(validFiles), []))

for (const path of validFiles.slice(0, 3)) {
  test(`a tarball without ${path} is rejected`, () => {
    match(tarballProblems(validFiles.filter((other) => other !== path)).join(), `${path} is missing`)
  })
}

for (const path of [
  'package/src/index.ts',
  'package/src/index.test.ts',
  'package/dist/log.test.js',
  'package/dist/log.test-support.js',
  'package/.env',
]) {
  test(`a tarball with ${path} is rejected`, () => {
    equal(tarballProblems([...validFiles, path]), [`${path} does not belong in the tarball.`])
  })
}

test('exports without the source condition are valid', () => {
  equal(manifestProblems({ name: 'a', exports: { '.': conditions }, dependencies: { b: '0.1.0' } }), [])
})

test('an export that points to sources is rejected', () => {
  const exports = { '.': conditions, './deep': { '@quorate/source': './src/deep.ts', ...conditions } }
  match(manifestProblems({ name: 'a', exports }).join(), 'exports["./deep"] leads to sources')
})

test('a dependency on workspace:* is rejected', () => {
  const dependencies = { b: 'workspace:*' }
  match(manifestProblems({ name: 'a', exports: {}, dependencies }).join(), 'b is still a workspace link')
})

for (const folder of packageFolders) {
  test(`${folder} exports the types that a user's declarations may have to name`, () => {
    const { exports } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))

    equal(exports['./internal/*'], { types: './dist/*.d.ts' })
  })
}

test("all packages share the workspace's version and engines, and the changelog is up to date", () => {
  const read = (path: string): string => readFileSync(join(root, path), 'utf8')

  const [workspace, ...packages] = ['.', ...packageFolders].map((folder) =>
    JSON.parse(read(`${folder}/package.json`)),
  )
  for (const { name, version, engines } of packages) {
    equal([name, version, engines], [name, workspace.version, workspace.engines])
  }

  const [heading = ''] = /^## .*/m.exec(read('CHANGELOG.md')) ?? []
  ok(heading === '## Unreleased' || heading.startsWith(`## ${workspace.version} - `), heading)
})

test.run()
