// Turns the repository's Markdown files into the pages of the site. The files are written for a reader of the
// repository, so some of their links need another target.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, extname, join, relative } from 'node:path'
import { pathsBelow, root } from '@quorate/test-support/workspace'

/** Captures the target of a link into the repository. It also matches code, to skip links in code. */
const codeOrLink = /^ *```.*?^ *```|`[^`\n]*`|\]\((?!\w+:|#)([^)#\s]+)/gms

const languages: Readonly<Record<string, string>> = { '.ts': 'ts', '.yml': 'yaml', '.service': 'ini' }

/** Writes a page for each Markdown file, and for each other file or folder that one of them links to. */
export function writePages(folder: string): void {
  const write = (page: string, text: string): void => {
    mkdirSync(dirname(join(folder, page)), { recursive: true })
    writeFileSync(join(folder, page), text)
  }

  /** Adds a link's target to the site, and returns its path there. The build reports missing targets. */
  const publish = (path: string): string => {
    if (!existsSync(join(root, path))) return `${path}.md`

    if (statSync(join(root, path)).isDirectory()) {
      if (!existsSync(join(root, path, 'README.md'))) write(join(path, 'index.md'), formatFolder(path))
      return join(path, 'index.md')
    }

    if (path.endsWith('.md')) return toPagePath(path)

    if (/\.(gif|png|svg)$/.test(path)) {
      cpSync(join(root, path), join(folder, path))
      return path
    }

    // VitePress skips folders that start with a dot, and treats any other URL with a dot as a download.
    const page = `${path.replaceAll('.', '-')}.md`
    write(page, formatSource(path))
    return page
  }

  for (const path of pathsBelow('.', '.md')) {
    const text = readFileSync(join(root, path), 'utf8').replace(codeOrLink, (match, target?: string) => {
      if (target === undefined) return match

      const page = publish(join(dirname(path), target))
      return `](./${relative(dirname(path), page)}`
    })
    write(toPagePath(path), text)
  }
}

const toPagePath = (path: string): string => path.replace(/README\.md$/, 'index.md')

const formatSource = (path: string): string =>
  formatCode(path, languages[extname(path)] ?? 'text', readFileSync(join(root, path), 'utf8').trimEnd())

const formatFolder = (path: string): string =>
  formatCode(`The folder ${path}`, 'text', readdirSync(join(root, path)).join('\n'))

function formatCode(title: string, language: string, code: string): string {
  const fence = '`'.repeat(5)
  return `---\nsearch: false\n---\n\n# ${title}\n\n${fence}${language}\n${code}\n${fence}\n`
}
