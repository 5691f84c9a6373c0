// Builds the functions of `Temporal.Now` on another clock, for the substitutes and for simulations.

type Clock = 'instant' | 'zonedDateTimeISO' | 'plainDateTimeISO' | 'plainDateISO' | 'plainTimeISO'

/** It names none of Temporal's types, so that users can compile our declarations without them. */
export type TemporalNow = Record<Clock, (timeZone?: string) => unknown> & { timeZoneId: () => string }

/**
 * @param readMs returns the milliseconds since 1970
 * @param timeZoneId returns the time zone for callers that name none
 */
export function createTemporalNow(readMs: () => number, timeZoneId: () => string): TemporalNow {
  const instant = (): Temporal.Instant => Temporal.Instant.fromEpochMilliseconds(Math.floor(readMs()))
  const zonedDateTimeISO = (timeZone = timeZoneId()): Temporal.ZonedDateTime =>
    instant().toZonedDateTimeISO(timeZone)

  return {
    instant,
    timeZoneId,
    zonedDateTimeISO,
    plainDateTimeISO: (timeZone) => zonedDateTimeISO(timeZone).toPlainDateTime(),
    plainDateISO: (timeZone) => zonedDateTimeISO(timeZone).toPlainDate(),
    plainTimeISO: (timeZone) => zonedDateTimeISO(timeZone).toPlainTime(),
  }
}
