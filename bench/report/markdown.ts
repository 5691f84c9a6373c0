// Formats the numbers and tables of the report.

/** Stands in for results that the saved run of a benchmark does not have. */
export const notMeasured = 'not measured yet'

const valueFormat = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })

/** Formats a number with three significant digits, as in `4,630`. */
export function formatNumber(value: number): string {
  return valueFormat.format(value)
}

/** Returns the value that a reader sees when `formatNumber` has printed it. */
export function roundAsPrinted(value: number): number {
  return Number(formatNumber(value).replaceAll(',', ''))
}

export function formatTable(header: readonly string[], body: readonly (readonly string[])[]): string {
  const separator = header.map(() => '---')
  return [header, separator, ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}
