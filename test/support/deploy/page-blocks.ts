// Reads the code blocks of a page in docs. The marks after the opening fence say what the test does with a
// block:
//
//   file=PATH   write this file on every host
//   node=N      run the commands on this host; node=all: on all hosts at once; node=each: on one after the other
//   wait        with `node`: repeat the commands until they succeed
//   output      compare with the output of the previous commands
//   like        like `output`, but numbers, the width of columns, and the leader may differ
//   not-run     skip: the commands need what a test does not have, such as a clone or the internet
//   case=NAME   with any of the above: use the block only in the test that runs the case NAME
//
// In a block, `--token …` stands for the join token that the last command has printed.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathsBelow, root } from '../workspace.ts'

export interface Block {
  readonly text: string
  readonly file?: string
  readonly node?: string
  readonly wait?: true
  readonly output?: true
  readonly like?: true
  readonly 'not-run'?: true
  readonly case?: string
}

const kinds = ['file', 'node', 'wait', 'output', 'like', 'not-run', 'case'] as const

/** @throws {Error} a block has no marks, or an unknown one */
export function readBlocks(page: string): readonly Block[] {
  return [...page.matchAll(/^```([^\n]*)\n(.*?)^```$/gms)].map(([, info = '', text = '']) => {
    const marks = info
      .split(' ')
      .slice(1)
      .map((mark) => mark.split('='))
    const unknown = marks.find(([name]) => !kinds.some((kind) => kind === name))
    if (marks.length === 0 || unknown !== undefined) {
      throw new Error(
        `A block is marked '${info}', so no test runs it. The marks are ${kinds.join(', ')}:\n${text}`,
      )
    }
    return { text, ...Object.fromEntries(marks.map(([name, value = true]) => [name, value])) }
  })
}

const readText = (name: string): string => readFileSync(join(root, 'docs', name), 'utf8')

export const readPage = (name: string): readonly Block[] => readBlocks(readText(name))

/** Returns the blocks of all pages that belong to a case. The other blocks of these pages need no marks. */
export function readCases(): readonly Block[] {
  const pages = pathsBelow('docs', '.md').map((path) => readFileSync(join(root, path), 'utf8'))
  const marked = pages.flatMap((page) => page.match(/^```[^\n]* case=.*?^```$/gms) ?? [])
  return marked.flatMap(readBlocks)
}
