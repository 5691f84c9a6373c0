// Turns the repository's Markdown files into the pages of the site. The files are written for a reader of the
// repository, so some of their links need another target.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, extname, join, relative } from 'node:path'
import { pathsBelow, root } from '@quorate/test-support/workspace'

/**
 * Matches a block or a span of code, which has no links, or otherwise the target of a link into the
 * repository.
 */
const codeOrLink = /^ *```.*?^ *```|`[^`\n]*`|\]\((?!\w+:|#)([^)#\s]+)/gms

const languages: Readonly<Record<string, string>> = { '.ts': 'ts', '.yml': 'yaml', '.service': 'ini' }

/** Writes a page for each Markdown file, and for each other file or folder that one of them links to. */
export function writePages(folder: string): void {
  const write = (page: string, text: string): void => {
    mkdirSync(dirname(join(folder, page)), { recursive: true })
    writeFileSync(join(folder, page), text)
  }

  /**
   * Returns the path of a link's target in the site. A missing target stays missing, and the build reports
   * it.
   */
  const publish = (path: string): string => {
    if (!existsSync(join(root, path))) return `${path}.md`
    if (statSync(join(root, path)).isDirectory()) {
      if (!existsSync(join(root, path, 'README.md'))) write(join(path, 'index.md'), formatFolder(path))
      return join(path, 'index.md')
    }
    if (path.endsWith('.md')) return findPage(path)
    if (/\.(gif|png|svg)$/.test(path)) {
      cpSync(join(root, path), join(folder, path))
      return path
    }
    // VitePress skips folders that start with a dot, and takes an address with a dot for that of a download.
    const page = `${path.replaceAll('.', '-')}.md`
    write(page, formatSource(path))
    return page
  }

  for (const path of pathsBelow('.', '.md')) {
    const text = readFileSync(join(root, path), 'utf8').replace(codeOrLink, (match, target?: string) =>
      target === undefined ? match : `](./${relative(dirname(path), publish(join(dirname(path), target)))}`,
    )
    write(findPage(path), text)
  }
}

const findPage = (path: string): string => path.replace(/README\.md$/, 'index.md')

const formatSource = (path: string): string =>
  formatCode(path, languages[extname(path)] ?? 'text', readFileSync(join(root, path), 'utf8').trimEnd())

const formatFolder = (path: string): string =>
  formatCode(`The folder ${path}`, 'text', readdirSync(join(root, path)).join('\n'))

function formatCode(title: string, language: string, code: string): string {
  const fence = '`'.repeat(5)
  return `---\nsearch: false\n---\n\n# ${title}\n\n${fence}${language}\n${code}\n${fence}\n`
}
