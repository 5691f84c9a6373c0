// Builds the site. Its tools are a separate project in docs/site, so that `npm start` need not install them.

import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { run, tool } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { type PreviewServer, preview } from 'vite'
import { writePages } from './pages.ts'

const site = join(root, 'docs/site')
const siteTool = (name: string): string => join(site, 'node_modules/.bin', name)

/** Folder of the finished site. */
export const html: string = join(site, 'dist/html')

/** @throws {Error} a tool has failed, or a link is broken */
export async function buildSite(report: (step: string) => void): Promise<void> {
  const modifiedMs = (path: string): number =>
    statSync(join(site, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
  if (modifiedMs('node_modules/.package-lock.json') < modifiedMs('package-lock.json')) {
    report('Installing VitePress, TypeDoc and Mermaid')
    await run('npm', ['ci', '--include=dev', '--ignore-scripts', '--no-audit'], site)
  }

  rmSync(join(site, 'dist'), { recursive: true, force: true })
  writePages(join(site, 'dist/pages'))

  report('Writing the API reference')
  await run(tool('tsc'), ['-b', 'tsconfig.build.json'])
  await run(siteTool('typedoc'), [], site)

  report('Building the site')
  await run(siteTool('vitepress'), ['build'], site)

  const broken = findBrokenLinks(html)
  if (broken.length > 0) throw new Error(broken.join('\n'))
}

/** Serves a built site to this host only. `vitepress preview` would listen on all interfaces. */
export const serveSite = (folder: string): Promise<PreviewServer> =>
  preview({ configFile: false, appType: 'mpa', build: { outDir: folder }, preview: { host: '127.0.0.1' } })

/** Checks all links between the HTML files of a folder. VitePress checks neither anchors nor its menus. */
export function findBrokenLinks(folder: string): string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('.html'),
  )
  const pages = new Map(paths.map((path) => [`/${path}`, readFileSync(join(folder, path), 'utf8')]))

  const exists = ({ pathname, hash }: URL): boolean => {
    const page = pages.get(decodeURIComponent(pathname).replace(/\/$/, '/index.html'))
    if (page === undefined) return false
    return hash === '' || page.includes(` id="${decodeURIComponent(hash.slice(1))}"`)
  }

  const broken: string[] = []
  for (const [path, page] of pages) {
    for (const [, link = ''] of page.matchAll(/<a [^>]*?href="(?!\w+:)([^"]+)"/g)) {
      if (!exists(new URL(link, `file://${path}`))) {
        broken.push(`${path.slice(1)} links to ${link}, which does not exist.`)
      }
    }
  }

  return broken
}
