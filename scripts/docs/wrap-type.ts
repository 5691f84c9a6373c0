// Breaks the compiler's one-line types into indented lines, so a changed field changes one line of a diff.

const widthMax = 120

/** Separators between members, parameters and alternatives, the weakest binding first. */
const separators = [/^; /, /^, /, /^ (?=\| )/, /^ (?=& )/, /^ (?=[?:] )/]

/** Returns the lines of `type`. Each starts with `indent`. */
export function wrapType(type: string, indent: string): string[] {
  if (indent.length + type.length <= widthMax) return [indent + type]

  const { outside, brackets } = scan(type)

  for (const separator of separators) {
    const cuts = outside
      .filter((position) => separator.test(type.slice(position, position + 3)))
      .map((position) => position + 1)
    const parts = [0, ...cuts].map((from, index) => type.slice(from, cuts[index]).trim())
    if (parts.length > 1) return parts.flatMap((part) => wrapType(part, indent))
  }

  // There is no separator at the top level, so break the type open at its longest pair of brackets.
  const [longest] = brackets.toSorted((a, b) => b.close - b.open - (a.close - a.open))
  const inside = longest && type.slice(longest.open + 1, longest.close).trim()
  if (!inside) return [indent + type]

  return [
    ...wrapType(type.slice(0, longest.open + 1), indent),
    ...wrapType(inside, `${indent}  `),
    ...wrapType(type.slice(longest.close), indent),
  ]
}

/**
 * Returns the positions of the outermost pairs of brackets, and of all separators outside of brackets and
 * strings.
 */
function scan(type: string): { outside: number[]; brackets: { open: number; close: number }[] } {
  const outside: number[] = []
  const brackets: { open: number; close: number }[] = []
  const opened: number[] = []

  for (const { 0: token, index } of type.matchAll(/"(?:[^"\\]|\\.)*"|`[^`]*`|=>|[^\w]/g)) {
    if (/^[({[<]$/.test(token)) {
      opened.push(index)
    } else if (/^[)}\]>]$/.test(token)) {
      const open = opened.pop()
      if (open !== undefined && opened.length === 0) brackets.push({ open, close: index })
    } else if (opened.length === 0) {
      outside.push(index)
    }
  }

  return { outside, brackets }
}
