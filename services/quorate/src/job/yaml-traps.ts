// Finds the places in a job file where YAML would silently change what its author typed. Commands and
// passwords are full of characters that mean something to YAML: `! test -e x` is the value `test -e x` with the
// tag `!`, which makes the command do the opposite.

import { type Document, isMap, isPair, isScalar, type Node, type Pair, type Scalar, visit } from 'yaml'

export interface Trap {
  /** Position in the file. */
  readonly offset: number

  /** Names the mistake and the correct form. It never quotes a value, which may be a password. */
  readonly message: string
}

/** The tags of JSON's types, such as `!!str`. They say what a value is, and drop nothing. */
const harmlessTag = /^tag:yaml\.org,2002:(str|int|float|bool|null|seq|map)$/

/** A line break between two lines that are not blank. YAML turns it into a space. */
const foldedBreak = /[^ \t\r\n][ \t]*\r?\n[ \t]*[^ \t\r\n]/

/** An escaped character or a pair of quotes, as the shell reads them. */
const shellQuoting = /\\.|'[^']*'|"(?:\\.|[^"\\])*"/gs

/** Apart from `command`, only these fields of a job can contain ` #`. */
const freeTextFields: readonly unknown[] = ['description', 'env', 'input', 'request']

const messages = {
  tag: "YAML would drop the start of this value, because it reads ! as a tag. Put the value in quotes, as in '! test -e file'",
  anchor:
    "YAML would drop the start of this value, because it reads & as an anchor. Put the value in quotes, as in '&value'",
  fold: 'YAML would join the lines of this value. Write | after the colon to keep them apart, or > to join them, and start the value on the next line',
  comment:
    'YAML would drop the end of this value, because it reads # as a comment. Put the value in quotes. If it is a comment, put a space after the #',
  commentInQuotes:
    'YAML would drop the end of this command, because it reads # as a comment even between the quotes of the shell. Put the whole command in quotes',
  missingValue:
    'A name between these braces has no value. Put a space after each colon, and put a value with a comma in quotes',
}

/** Returns the first trap in a document that was parsed from `text`, if there is one. */
export function findTrap(document: Document, text: string): Trap | undefined {
  const aliases = new Set<string>()
  visit(document, { Alias: (_, { source }) => void aliases.add(source) })

  function findValueProblem(node: Node, pairs: readonly Pair[]): string | undefined {
    if (!isScalar(node)) return findMissingValue(node)

    const [start = 0, end = 0] = node.range ?? []
    const lineEnd = text.indexOf('\n', end)
    const rest = text.slice(end, lineEnd === -1 ? undefined : lineEnd)

    return (
      findAnchorProblem(node, aliases) ??
      findFoldProblem(node, pairs, text.slice(start, end)) ??
      findCommentProblem(node, pairs, rest)
    )
  }

  let trap: Trap | undefined
  visit(document, {
    Value(_, node, ancestors) {
      const message = findTagProblem(node) ?? findValueProblem(node, ancestors.filter(isPair))
      if (message === undefined) return undefined

      trap = { offset: node.range?.[0] ?? 0, message }
      return visit.BREAK
    },
  })
  return trap
}

function findTagProblem({ tag }: Node): string | undefined {
  return tag === undefined || harmlessTag.test(tag) ? undefined : messages.tag
}

function findAnchorProblem({ anchor }: Scalar, aliases: ReadonlySet<string>): string | undefined {
  return anchor === undefined || aliases.has(anchor) ? undefined : messages.anchor
}

/** @param pairs the pairs that contain a value: first the job, then its field */
function findField(pairs: readonly Pair[]): unknown {
  const key = pairs[1]?.key
  return isScalar(key) ? key.value : undefined
}

function findFoldProblem({ type }: Scalar, pairs: readonly Pair[], source: string): string | undefined {
  if (type === 'BLOCK_LITERAL' || type === 'BLOCK_FOLDED') return undefined

  // Joining the lines of prose is what its author wants.
  if (findField(pairs) === 'description') return undefined

  // In double quotes, a backslash at the end of a line asks for the join.
  const unescaped = type === 'QUOTE_DOUBLE' ? source.replaceAll(/\\(\r\n|.)/gs, '__') : source
  return foldedBreak.test(unescaped) ? messages.fold : undefined
}

/** @param rest the text from the end of the scalar to the end of its line */
function findCommentProblem(
  { type, source = '' }: Scalar,
  pairs: readonly Pair[],
  rest: string,
): string | undefined {
  if (type !== 'PLAIN' || !/^[ \t]*#/.test(rest)) return undefined

  const field = findField(pairs)

  // Outside of quotes, the shell would drop the comment as well.
  if (field === 'command') {
    const endsInQuotes = /['"]/.test(source.replaceAll(shellQuoting, ''))
    return endsInQuotes ? messages.commentInQuotes : undefined
  }
  return freeTextFields.includes(field) && /^[ \t]*#[^\s#]/.test(rest) ? messages.comment : undefined
}

function findMissingValue(node: Node): string | undefined {
  const lacksValue = isMap(node) && node.items.some(({ value }) => value === null)
  return lacksValue ? messages.missingValue : undefined
}
