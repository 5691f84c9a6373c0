// Checks the examples and links in the documentation, and the relative URLs in the code.

import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { readCases } from '@quorate/test-support/deploy/page-blocks'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { seededFaultNames } from '../../packages/core/seeded-faults/catalogue.ts'
import { readCodeBlocks } from '../docs/markdown.ts'
import { generateReference } from '../docs/reference.ts'

const filesWith = (ending: string): { path: string; text: string }[] =>
  pathsBelow('.', ending).map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))

const pages = filesWith('.md')

test('every link into the repository leads to a file', () => {
  const broken = pages.flatMap(({ path, text }) =>
    [...text.matchAll(/\]\((?!\w+:|#)([^)#\s]+)/g)]
      .map(([, target = '']) => target)
      .filter((target) => !existsSync(join(root, dirname(path), target)))
      .map((target) => `${path} links to ${target}, which does not exist.`),
  )
  equal(broken, [])
})

test('every file that the code names by a relative URL exists', () => {
  const broken = filesWith('.ts').flatMap(({ path, text }) =>
    [...text.matchAll(/new URL\('([^']+\.\w+)', import\.meta\.url\)/g)]
      .map(([, target = '']) => target)
      .filter((target) => !existsSync(join(root, dirname(path), target)))
      .map((target) => `${path} names ${target}, which does not exist.`),
  )
  equal(broken, [])
})

/** Returns the anchors of a page's headings, as GitHub makes them. */
const anchorsOf = (text: string): readonly string[] =>
  [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/\]\([^)]*\)/g, '')
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  )

test('every link to a heading leads to an existing heading', () => {
  const anchors = new Map(pages.map(({ path, text }) => [path, anchorsOf(text)]))

  const broken = pages.flatMap(({ path, text }) =>
    [...text.matchAll(/\]\((?!\w+:)([^)#\s]*)#([^)\s]+)\)/g)]
      .filter(([, page, anchor = '']) => {
        const target = page ? join(dirname(path), page) : path
        return anchors.get(target)?.includes(anchor) === false
      })
      .map(([, page, anchor]) => `${path} links to ${page}#${anchor}, a heading that does not exist.`),
  )

  equal(broken, [])
})

const read = (path: string): string => readFileSync(join(root, path), 'utf8')

for (const page of ['SECURITY.md', 'docs/internals/advice.md']) {
  test(`each test that ${page} names exists`, () => {
    const links = [...read(page).matchAll(/\]\((\S+\.ts)(?: "([^"]+)")?\)/g)]

    const broken = links.filter(
      ([, file = '', name]) => name === undefined || !read(join(dirname(page), file)).includes(name),
    )

    ok(links.length > 0)
    equal(
      broken.map(([link]) => link),
      [],
    )
  })
}

test('each case in the pages has a test on booted hosts', () => {
  const tests = pathsBelow('test/deploy/hosts', '.ts').map(read).join('\n')
  const tested = [...tests.matchAll(/\b(?:caseOf|runCase)\('(.+?)'\)/g)].map(([, name]) => name)
  const documented = readCases().map((block) => block.case)

  ok(documented.length > 0)
  equal([...new Set(tested)].sort(), [...new Set(documented)].sort())
})

test('each page that a message or a comment names exists', () => {
  const sources = [...filesWith('.ts').map(({ path }) => path), ...pathsBelow('debian', '')]

  const broken = sources.flatMap((path) => {
    const named = read(path).match(/\bdocs\/[\w/-]+\.md/g) ?? []
    return named.filter((page) => !existsSync(join(root, page))).map((page) => `${path} names ${page}`)
  })

  equal(broken, [])
})

test('each section that a message or a comment names exists', () => {
  const broken = filesWith('.ts').flatMap(({ path, text }) =>
    [...text.matchAll(/"([A-Z][^"\n]+)" in (docs\/[\w/-]+\.md)/g)]
      .filter(([, heading, page = '']) => !read(page).includes(`# ${heading}`))
      .map(([citation]) => `${path} names ${citation}`),
  )

  equal(broken, [])
})

test('each rule of docs/internals/calls.md that the code cites exists', () => {
  const rules = read('docs/internals/calls.md')

  const broken = filesWith('.ts').flatMap(({ path, text }) =>
    (text.match(/\bC\d\.\d+\b/g) ?? [])
      .filter((rule) => !rules.includes(`**${rule} `))
      .map((rule) => `${path}: ${rule}`),
  )

  equal(broken, [])
})

/** The rules of the protocol, each with the name of the page that defines it. */
const protocolRules = pages
  .filter(({ path }) => dirname(path) === 'docs/protocol')
  .flatMap(({ path, text }) =>
    [...text.matchAll(/^(?:[-|] )?\*\*(R\d+\.\d+)[ *]/gm)].map(([, rule]) => ({
      rule,
      page: basename(path),
    })),
  )

test('each rule of the protocol that a page or the code cites exists exactly once', () => {
  const broken = [...pages, ...filesWith('.ts'), ...filesWith('.pml')].flatMap(({ path, text }) =>
    (text.match(/\bR\d+\.\d+\b/g) ?? [])
      .filter((cited) => protocolRules.filter(({ rule }) => rule === cited).length !== 1)
      .map((rule) => `${path}: ${rule}`),
  )
  equal(broken, [])
})

test("the protocol's first page lists each rule with the page that has it", () => {
  const expand = (_: string, section: string, from: string, to: string): string =>
    Array.from({ length: Number(to) - Number(from) + 1 }, (_, at) => `${section}${Number(from) + at}`).join()
  const rows = read('docs/protocol/README.md').matchAll(/^\| \[.+\]\((\w+\.md)\) \|.+\|(.*)\|$/gm)

  const listed = [...rows].flatMap(([, page, rules = '']) =>
    (rules.replace(/(R\d+\.)(\d+) to \1(\d+)/g, expand).match(/R[\d.]+/g) ?? []).map(
      (rule) => `${page} ${rule}`,
    ),
  )

  equal(listed.sort(), protocolRules.map(({ rule, page }) => `${page} ${rule}`).sort())
})

test('each seeded fault and each variant of a model that docs/internals/safety.md cites exists', () => {
  const cited = read('docs/internals/safety.md').match(/(?<=`)(?:[a-z]+(?:-[a-z]+)+|WITHOUT_\w+)(?=`)/g) ?? []
  const variants = filesWith('.pml').flatMap(({ text }) => text.match(/WITHOUT_\w+/g) ?? [])

  const known = new Set<string>([...seededFaultNames, ...variants])

  ok(cited.length > 0)
  equal(
    cited.filter((name) => !known.has(name)),
    [],
  )
})

test('the reference pages are up to date', async () => {
  for (const [path, text] of await generateReference()) {
    ok(read(path) === text, `${path} is out of date. Run: npm run docs -- --reference`)
  }
})

test('docs/README.md, which is also the menu of the site, lists every page of docs', () => {
  const listed = [...read('docs/README.md').matchAll(/^- \[.+?\]\((.+?)\)/gm)].map(([, to = '']) =>
    join('docs', to),
  )
  equal(
    pathsBelow('docs', '.md').filter((path) => !listed.includes(path)),
    ['docs/README.md'],
  )
})

test('README.md has at most 1,450 words', () => {
  const words = read('README.md')
    .trim()
    .split(/[\s|]+/).length
  ok(words <= 1450, `README.md has ${words} words. Move some to a page of docs.`)
})

test('every TypeScript example compiles as it stands', async () => {
  const folder = temporaryFolder('examples')
  for (const name of ['node_modules', 'examples']) symlinkSync(join(root, name), join(folder, name))
  const compilerOptions = {
    noEmit: true,
    customConditions: ['@quorate/source'],
    typeRoots: ['./node_modules/@types'],
    noUnusedLocals: false, // An example may declare something that only the reader's code uses.
  }

  const project = { extends: join(root, 'tsconfig.base.json'), compilerOptions, include: ['*.ts'] }
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(project))
  for (const [name, code] of Object.entries(readCodeBlocks())) writeFileSync(join(folder, name), code)
  await run(tool('tsc'), ['-p', '.'], folder)
})

test.run()
