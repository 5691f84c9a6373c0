// Reads a docs page's code blocks. The marks after the opening fence say what the test does with a block:
//
//   file=PATH   write this file on every host
//   node=N      run the commands on this host; node=all: on all hosts concurrently; node=each: in turn
//   wait        with `node`: repeat the commands until they succeed
//   output      compare with the output of the previous commands
//   like        like `output`, but numbers, the width of columns, and the leader may differ
//   not-run     skip: the commands need something that tests lack, such as a clone or the internet
//   case=NAME   with any of the above: use the block only in the test that runs the case NAME
//
// TypeScript examples have no marks, because `npm run check` compiles them. In a block, `--token …` stands
// for the join token that the last command printed.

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

const knownMarks = ['file', 'node', 'wait', 'output', 'like', 'not-run', 'case']

/** Captures the info string after the opening fence, and the block's contents. */
const codeBlock = /^```([^\n]*)\n(.*?)^```$/gms
const caseBlock = /^```[^\n]* case=.*?^```$/gms

/**
 * Parses the code blocks in a Markdown document, except for its TypeScript examples.
 *
 * @throws {Error} if a block has no marks, or an unknown mark
 */
export function readBlocks(markdown: string): readonly Block[] {
  const blocks = [...markdown.matchAll(codeBlock)].filter(([, info]) => info !== 'ts')
  return blocks.map(([, info = '', text = '']) => parseBlock(info, text))
}

function parseBlock(info: string, text: string): Block {
  const [_language, ...words] = info.split(' ')
  const marks = words.map((word) => word.split('='))

  const hasUnknownMark = marks.some(([name = '']) => !knownMarks.includes(name))
  if (marks.length === 0 || hasUnknownMark) {
    throw new Error(
      `A block is marked '${info}', so no test runs it. The marks are ${knownMarks.join(', ')}:\n${text}`,
    )
  }

  return { text, ...Object.fromEntries(marks.map(([name, value = true]) => [name, value])) }
}

/** Returns the blocks of the page at `path`, which is relative to docs/. */
export function readPage(path: string): readonly Block[] {
  return readBlocks(readFileSync(join(root, 'docs', path), 'utf8'))
}

/** Returns every block in the docs that has a `case` mark. Other blocks on the same pages need no marks. */
export function readCases(): readonly Block[] {
  const pages = pathsBelow('docs', '.md').map((path) => readFileSync(join(root, path), 'utf8'))
  const marked = pages.flatMap((page) => page.match(caseBlock) ?? [])
  return marked.flatMap(readBlocks)
}
