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

const readFiles = (extension: string): { path: string; text: string }[] =>
  pathsBelow('.', extension).map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))

const pages = readFiles('.md')

test('every link within the repository points to an existing file', () => {
  const broken = pages.flatMap(({ path, text }) =>
    [...text.matchAll(/\]\((?!\w+:|#)([^)#\s]+)/g)]
      .map(([, target = '']) => target)
      .filter((target) => !existsSync(join(root, dirname(path), target)))
      .map((target) => `${path} links to ${target}, which does not exist.`),
  )

  equal(broken, [])
})

test('every relative URL in the code points to an existing file', () => {
  const broken = readFiles('.ts').flatMap(({ path, text }) =>
    [...text.matchAll(/new URL\('([^']+\.\w+)', import\.meta\.url\)/g)]
      .map(([, target = '']) => target)
      .filter((target) => !existsSync(join(root, dirname(path), target)))
      .map((target) => `${path} names ${target}, which does not exist.`),
  )

  equal(broken, [])
})

/** Returns the anchors of a page's headings, as GitHub generates them. */
const listAnchors = (text: string): readonly string[] =>
  [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/\]\([^)]*\)/g, '')
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  )

test('every link with an anchor points to an existing heading', () => {
  const anchors = new Map(pages.map(({ path, text }) => [path, listAnchors(text)]))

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

for (const page of ['test/security/README.md', 'test/advice/README.md']) {
  test(`every test that ${page} cites exists`, () => {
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

test('every documented case has a test on booted hosts', () => {
  const tests = pathsBelow('test/deploy/hosts', '.ts').map(read).join('\n')
  const tested = [...tests.matchAll(/\b(?:caseOf|runCase)\('(.+?)'\)/g)].map(([, name]) => name)
  const documented = readCases().map((block) => block.case)

  ok(documented.length > 0)
  equal([...new Set(tested)].sort(), [...new Set(documented)].sort())
})

test('every page cited in a message or a comment exists', () => {
  const sources = [...readFiles('.ts').map(({ path }) => path), ...pathsBelow('debian', '')]

  const broken = sources.flatMap((path) => {
    const named = read(path).match(/\bdocs\/[\w/-]+\.md/g) ?? []
    return named.filter((page) => !existsSync(join(root, page))).map((page) => `${path} names ${page}`)
  })

  equal(broken, [])
})

test('every section cited in a message or a comment exists', () => {
  const broken = readFiles('.ts').flatMap(({ path, text }) =>
    [...text.matchAll(/"([A-Z][^"\n]+)" in (docs\/[\w/-]+\.md)/g)]
      .filter(([, heading, page = '']) => !read(page).includes(`# ${heading}`))
      .map(([citation]) => `${path} names ${citation}`),
  )

  equal(broken, [])
})

test('each rule of docs/internals/calls.md that the code cites exists', () => {
  const rules = read('docs/internals/calls.md')

  const broken = readFiles('.ts').flatMap(({ path, text }) =>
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

test('every cited protocol rule is defined exactly once', () => {
  const broken = [...pages, ...readFiles('.ts'), ...readFiles('.pml')].flatMap(({ path, text }) =>
    (text.match(/\bR\d+\.\d+\b/g) ?? [])
      .filter((cited) => protocolRules.filter(({ rule }) => rule === cited).length !== 1)
      .map((rule) => `${path}: ${rule}`),
  )

  equal(broken, [])
})

test("the protocol's index lists each rule with the page that defines it", () => {
  const expandRange = (_: string, section: string, first: string, last: string): string =>
    Array.from(
      { length: Number(last) - Number(first) + 1 },
      (_, offset) => `${section}${Number(first) + offset}`,
    ).join()
  const rows = read('docs/protocol/README.md').matchAll(/^\| \[.+\]\((\w+\.md)\) \|.+\|(.*)\|$/gm)

  const listed = [...rows].flatMap(([, page, rules = '']) =>
    (rules.replace(/(R\d+\.)(\d+) to \1(\d+)/g, expandRange).match(/R[\d.]+/g) ?? []).map(
      (rule) => `${page} ${rule}`,
    ),
  )

  equal(listed.sort(), protocolRules.map(({ rule, page }) => `${page} ${rule}`).sort())
})

test('every seeded fault and model variant cited in docs/internals/safety.md exists', () => {
  const cited = read('docs/internals/safety.md').match(/(?<=`)(?:[a-z]+(?:-[a-z]+)+|WITHOUT_\w+)(?=`)/g) ?? []
  const variants = readFiles('.pml').flatMap(({ text }) => text.match(/WITHOUT_\w+/g) ?? [])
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

test("docs/README.md, which is also the site's menu, lists every page in docs", () => {
  const listed = [...read('docs/README.md').matchAll(/^- \[.+?\]\((.+?)\)/gm)].map(([, target = '']) =>
    join('docs', target),
  )

  equal(
    pathsBelow('docs', '.md').filter((path) => !listed.includes(path)),
    ['docs/README.md'],
  )
})

test('README.md has at most 1,700 words', () => {
  const words = read('README.md')
    .trim()
    .split(/[\s|]+/).length

  ok(words <= 1700, `README.md has ${words} words. Move some to a page of docs.`)
})

test('every TypeScript example compiles as written', async () => {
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
