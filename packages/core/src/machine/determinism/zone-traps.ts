// The guard's traps for Temporal's *named* time zones, such as America/Winnipeg. Their rules are part of Node.js,
// so two replicas can compute times that are an hour apart. UTC and fixed offsets remain available.

import { createTrap, type RaiseViolation, type Trap } from './trap.ts'
import { hints } from './treatments.ts'

/** Returns the values of a call that Temporal may read a time zone from. */
type SelectZones = (args: readonly unknown[], receiver: unknown) => readonly unknown[]

type ZoneRule = readonly [object: object, label: string, names: readonly string[], select: SelectZones]

const since = 4

/** The names whose offset never changes. An offset, or a date without a name, starts with a sign or a digit. */
const fixedZone = /^(UTC|GMT|Etc\/.+|[^a-z].*)$/is

/** The name in a string such as `2027-01-01T00:00[Europe/Berlin]`. Other annotations contain `=`. */
const zoneAnnotation = /\[!?([^\]=]+)\]/

/** Returns no traps on a Node.js that was built without Temporal. */
export function createZoneTraps(raiseViolation: RaiseViolation): Trap[] {
  if (typeof Temporal === 'undefined') return []

  const checkZones = (call: string, values: readonly unknown[]): void => {
    for (const value of values) {
      const zone = findZone(value)
      const isNamed = zone !== undefined && !fixedZone.test(zone)
      if (isNamed) raiseViolation(`${call} with the time zone '${zone}'`, hints.namedTimeZone)
    }
  }

  const methodTraps = listZoneRules().flatMap(([object, label, names, select]) =>
    names.map((name) => {
      const method = new Proxy(Reflect.get(object, name), {
        apply(original, receiver, args) {
          checkZones(`Temporal.${label}.${name}`, select(args, receiver))
          return Reflect.apply(original, receiver, args)
        },
      })
      return createTrap(object, name, method, since)
    }),
  )

  const GuardedZonedDateTime = new Proxy(Temporal.ZonedDateTime, {
    construct(original, args, newTarget) {
      checkZones('new Temporal.ZonedDateTime', [args[1]])
      return Reflect.construct(original, args, newTarget)
    },
  })

  return [
    ...methodTraps,
    createTrap(Temporal, 'ZonedDateTime', GuardedZonedDateTime, since),
    createTrap(Temporal.ZonedDateTime.prototype, 'constructor', GuardedZonedDateTime, since),
  ]
}

function listZoneRules(): ZoneRule[] {
  const { Duration, Instant, PlainDate, PlainDateTime, ZonedDateTime } = Temporal

  const first: SelectZones = ([zone]) => [zone]
  const firstTwo: SelectZones = (args) => args.slice(0, 2)
  const self: SelectZones = (_, receiver) => [receiver]
  const selfAndFirst: SelectZones = ([other], receiver) => [receiver, other]
  const relativeTo =
    (position: number): SelectZones =>
    (args) => [Object(args[position]).relativeTo]

  const arithmetic = [
    'add',
    'subtract',
    'round',
    'with',
    'withPlainTime',
    'startOfDay',
    'getTimeZoneTransition',
  ]

  return [
    [ZonedDateTime, 'ZonedDateTime', ['from'], first],
    [ZonedDateTime, 'ZonedDateTime', ['compare'], firstTwo],
    [ZonedDateTime.prototype, 'ZonedDateTime', ['withTimeZone'], first],
    [ZonedDateTime.prototype, 'ZonedDateTime', ['until', 'since', 'equals'], selfAndFirst],
    [ZonedDateTime.prototype, 'ZonedDateTime', arithmetic, self],
    [Instant.prototype, 'Instant', ['toZonedDateTimeISO', 'toString'], first],
    [PlainDate.prototype, 'PlainDate', ['toZonedDateTime'], first],
    [PlainDateTime.prototype, 'PlainDateTime', ['toZonedDateTime'], first],
    [Duration, 'Duration', ['compare'], relativeTo(2)],
    [Duration.prototype, 'Duration', ['round', 'total'], relativeTo(0)],
  ]
}

/**
 * Returns the time zone of a string, a ZonedDateTime or an object with a `timeZone`. It does not ask Temporal
 * to parse the value, because one node may know a name that another lacks.
 */
function findZone(value: unknown): string | undefined {
  if (value instanceof Temporal.ZonedDateTime) return value.timeZoneId
  if (typeof value === 'string') return zoneAnnotation.exec(value)?.[1] ?? value

  const { timeZone } = Object(value)
  return timeZone === undefined ? undefined : findZone(timeZone)
}
