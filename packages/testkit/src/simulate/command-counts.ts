// Counts the calls and successes of each command. If a command is rejected every time, a simulation tests
// almost nothing about it and violates no invariant, so we use these counts to fail such a simulation.

/** How often each command was submitted, and how often it succeeded. */
export type CommandCounts = Readonly<
  Record<string, { readonly submitted: number; readonly succeeded: number }>
>

/** Returns the sum of both counts, sorted by command name. */
export function addCounts(a: CommandCounts, b: CommandCounts): CommandCounts {
  const names = Object.keys({ ...a, ...b }).sort()

  const totals = names.map((name) => {
    const submitted = (a[name]?.submitted ?? 0) + (b[name]?.submitted ?? 0)
    const succeeded = (a[name]?.succeeded ?? 0) + (b[name]?.succeeded ?? 0)
    return [name, { submitted, succeeded }] as const
  })
  return Object.fromEntries(totals)
}

/** Returns an error message listing the commands without a single success, or `undefined` if none exist. */
export function describeNeverSucceeded(
  counts: CommandCounts,
  exemptNames: readonly string[],
): string | undefined {
  const commands = Object.entries(counts)
    .filter(([name, { succeeded }]) => succeeded === 0 && !exemptNames.includes(name))
    .map(([name, { submitted }]) => `'${name}' (${submitted} calls)`)
  if (commands.length === 0) return undefined

  return (
    `These commands have never succeeded: ${commands.join(', ')}. ` +
    'Check their callers and inputs, or list them in the option neverSucceeds'
  )
}
