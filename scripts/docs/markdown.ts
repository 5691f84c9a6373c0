// Extracts the code examples from our Markdown pages, and formats Markdown tables.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathsBelow, root } from '@quorate/test-support/workspace'

/** Returns all pages' TypeScript examples as modules, by file name: README.md.1.ts is README.md's first. */
export function readCodeBlocks(): Record<string, string> {
  const modules: Record<string, string> = {}

  for (const path of pathsBelow('.', '.md')) {
    const blocks = [...readFileSync(join(root, path), 'utf8').matchAll(/^```ts\n(.*?)^```/gms)]
    for (const [index, [, code = '']] of blocks.entries()) {
      // An example whose first line names a file, as in `// service.ts`, can be imported by other examples.
      const declaredName = /^\/\/ ([\w-]+\.ts)\b/.exec(code)?.[1]
      const name = declaredName ?? `${path.replaceAll('/', '.')}.${index + 1}.ts`
      if (name in modules) throw new Error(`Two examples have the name ${name}. Rename the one in ${path}`)

      modules[name] = `${code}\nexport {}\n`
    }
  }

  return modules
}

export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n')
}
