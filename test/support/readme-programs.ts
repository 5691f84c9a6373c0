// Extracts the programs that a README asks its reader to save.

import { equal } from 'uvu/assert'

/** Returns the programs by file name. The one that does not name its file becomes `main.ts`. */
export function readReadmePrograms(readme: string): Map<string, string> {
  const blocks = [...readme.matchAll(/^```ts\n(.*?)^```/gms)]
  const programs = blocks.map(
    ([, text = '']) => [/^\/\/ (\S+\.ts)\n/.exec(text)?.[1] ?? 'main.ts', text] as const,
  )

  const names = programs.map(([name]) => name)
  equal(names, ['sum.ts', 'main.ts', 'replica.ts'], 'The README has other programs than the tests run')
  return new Map(programs)
}
