// The site. scripts/docs/site.ts writes its pages into dist/pages, and then runs VitePress.

import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { defineConfig } from 'vitepress'

const readPage = (path) => readFileSync(new URL(`../dist/pages/${path}`, import.meta.url), 'utf8')

/** Returns the first link of each item of a list or table, for a menu. */
function listLinks(text, folder) {
  return [...text.matchAll(/^[-|] \[(.+?)\]\((.+?)\)/gm)].map(([, title, target]) => ({
    text: title.replaceAll(/[`\\]/g, ''),
    link: posix.join('/', folder, target).replace(/(index)?\.md/, ''),
  }))
}

/** Returns a menu with the headings and links of a page. */
function readMenu(text, folder, marks = '##') {
  const [own, ...sections] = text.split(new RegExp(`^${marks} `, 'm'))
  const groups = sections.map((section) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: marks !== '##',
    items: readMenu(section, folder, `${marks}#`),
  }))
  return [...listLinks(own, folder), ...groups]
}

// docs/README.md is the one list of contents, for the repository and the site.
const contents = readMenu(readPage('docs/index.md'), 'docs')
contents.find(({ text }) => text === 'Reference').items.unshift({ text: 'API', link: '/api/' })

const packages = listLinks(readPage('api/index.md'), 'api')
const apiMenus = packages.map(({ text, link }) => [
  link,
  [{ text: 'All packages', link: '/api/' }, { text, link }, ...readMenu(readPage(`${link}index.md`), link)],
])

export default defineConfig({
  title: 'Quorate',
  description: 'Replicated state machines in TypeScript on Corosync',
  srcDir: 'dist/pages',
  outDir: 'dist/html',
  cacheDir: 'dist/cache',
  metaChunk: true,
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  // Addresses such as http://localhost:8080 are examples.
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // The Markdown is GitHub's: headings get its anchors, and braces are plain text.
    anchor: {
      slugify: (heading) =>
        heading
          .toLowerCase()
          .replace(/[^\p{L}\p{N}_ -]/gu, '')
          .replaceAll(' ', '-'),
    },
    attrs: { disable: true },
    config({ renderer: { rules } }) {
      const { fence } = rules
      rules.fence = (tokens, at, ...rest) =>
        tokens[at].info === 'mermaid'
          ? `<Diagram source="${encodeURIComponent(tokens[at].content)}" />`
          : fence(tokens, at, ...rest)
    },
  },
  themeConfig: {
    nav: [
      { text: 'Tutorial', link: '/docs/start/tutorial' },
      { text: 'Manual', link: '/docs/' },
      { text: 'Incidents', link: '/docs/operate/incidents' },
      { text: 'API', link: '/api/' },
    ],
    sidebar: {
      ...Object.fromEntries(apiMenus),
      '/api/': [{ text: 'API reference', items: packages }],
      '/': contents,
    },
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          // The API has thousands of small sections. Without this, they would hide the written pages.
          searchOptions: { combineWith: 'AND', boostDocument: (id) => (id.startsWith('/api/') ? 0.4 : 1) },
        },
      },
    },
  },
})
