// A replica's status and events are assembled from objects that the protocol keeps using, such as its voter
// set. Applications get copies, so that a call such as `status.voters.nodeids.reverse()` does no harm.

/** These properties hold whatever the application has thrown, which must keep its identity. */
const thrownProperties: ReadonlySet<string> = new Set(['error', 'cause'])

/** Copies the arrays and plain objects in a status or an event, at any depth. */
export function copyReport<T>(report: T): T {
  if (Array.isArray(report)) return report.map(copyReport) as T

  const isPlainObject = typeof report === 'object' && report?.constructor === Object
  if (!isPlainObject) return report

  const copy = { ...report } as Record<string, unknown>
  for (const name in copy) {
    const value = copy[name]
    if (typeof value === 'object' && !thrownProperties.has(name)) copy[name] = copyReport(value)
  }
  return copy as T
}
