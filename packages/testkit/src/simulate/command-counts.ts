// A simulation in which a command always fails tests nothing of that command, but would pass.

/** How often each command was submitted, and how often it has succeeded. */
export type CommandCounts = Readonly<
  Record<string, { readonly submitted: number; readonly succeeded: number }>
>

export function addCounts(a: CommandCounts, b: CommandCounts): CommandCounts {
  const sum = (name: string, field: 'submitted' | 'succeeded'): number =>
    (a[name]?.[field] ?? 0) + (b[name]?.[field] ?? 0)
  const names = Object.keys({ ...a, ...b }).sort()
  return Object.fromEntries(
    names.map((name) => [name, { submitted: sum(name, 'submitted'), succeeded: sum(name, 'succeeded') }]),
  )
}

/** Returns a message if a command has never succeeded, and is not among the `expected`. */
export function findFutileCommands(counts: CommandCounts, expected: readonly string[]): string | undefined {
  const futile = Object.entries(counts).filter(
    ([name, { succeeded }]) => succeeded === 0 && !expected.includes(name),
  )
  if (futile.length === 0) return undefined
  const list = futile.map(([name, { submitted }]) => `'${name}' (${submitted} calls)`).join(', ')
  return `These commands have never succeeded: ${list}. Check their callers and inputs, or list them in the option neverSucceeds`
}
