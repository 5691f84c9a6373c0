// The tab State: the current state of a user's machine, its timers and effects, and a form for each of its
// commands.
//
// Addresses: `#/state/SERVICE/field/NAME[/KEY]`, `#/state/SERVICE/timers[/KEY]`, the same with `effects`, and
// `#/command/NAME`.

import type { MachineShape } from '@quorate/client'
import type { JSX } from 'preact'
import { denialOf, isRestricted, status, usePulse, useQuery } from '../../group/group.ts'
import { linkTo, route } from '../../shared/address.ts'
import { Empty, Problem } from '../../shared/components.tsx'
import { number } from '../../shared/format.ts'
import { CommandForm, type ExposedCommand, useCommands } from './command-form.tsx'
import { EffectList, FieldValue, TableView, TimerList } from './machine-lists.tsx'

/** These services have their own tabs. */
const builtIn = ['locks', 'store', 'jobs']

/** Returns the services of the group that users have written. */
export const listUserServices = (): readonly string[] =>
  status.value?.services.filter((service) => !builtIn.includes(service)) ?? []

/** An entry of the menu, and what it shows. */
interface Place {
  readonly group: string
  /** The names in its address. */
  readonly names: readonly string[]
  readonly title: string
  readonly count?: number | null
  readonly view: JSX.Element
}

export function Machine(): JSX.Element | null {
  const news = usePulse()
  const denial = isRestricted.value
    ? 'Your token may use only names with certain prefixes.'
    : denialOf('operator')
  const shapes = useQuery(({ admin }) => admin.query.machine, denial === null ? undefined : null, news)
  const commands = useCommands()
  if (commands.data === undefined || (denial === null && shapes.data === undefined)) {
    return <Problem error={shapes.error ?? commands.error} />
  }
  const { services = [], isCombined = false } = shapes.data ?? {}
  const places = [
    ...services
      .filter(({ service }) => listUserServices().includes(service))
      .flatMap((shape) => listPlaces(shape, isCombined, news)),
    ...commands.data.map(placeCommand),
  ]
  const shown = places.find(({ names }) => names.every((name, at) => route.value[at] === name)) ?? places[0]
  if (shown === undefined) return <Empty title="You cannot see the state of this service">{denial}</Empty>
  return (
    <div class="machine">
      <nav class="panel" aria-label="Parts of the service">
        {[...new Set(places.map(({ group }) => group))].map((group) => (
          <section key={group}>
            <h2>{group}</h2>
            {places
              .filter((place) => place.group === group)
              .map((place) => (
                <a
                  key={linkTo(...place.names)}
                  href={linkTo(...place.names)}
                  aria-current={place === shown ? 'page' : undefined}
                >
                  <span class="name">{place.title}</span>
                  {typeof place.count === 'number' && <span class="now">{number(place.count)}</span>}
                </a>
              ))}
          </section>
        ))}
        {denial !== null && <p class="hint">The state is hidden. {denial}</p>}
      </nav>
      <div key={linkTo(...shown.names)}>{shown.view}</div>
    </div>
  )
}

function listPlaces({ service, fields }: MachineShape, isCombined: boolean, news: number): Place[] {
  const common = { service, root: isCombined ? [service] : [], news }
  const name = (group: string): string => (isCombined ? `${group} of ${service}` : group)
  const tables = fields.filter(({ rows }) => rows !== null)
  const place = (group: string, title: string, View: typeof TimerList, ...more: string[]): Place => {
    const names = ['state', service, ...more]
    return { group: name(group), title, names, view: <View {...common} names={names} /> }
  }
  return [
    ...tables.map((table) => {
      const names = ['state', service, 'field', table.name]
      const view = <TableView {...common} names={names} table={table} />
      return { group: name('Tables'), title: table.name, count: table.rows, names, view }
    }),
    ...fields
      .filter(({ rows }) => rows === null)
      .map((field) => place('Values', field.name, FieldValue, 'field', field.name)),
    // The state need not be an object.
    ...(fields.length === 0 ? [place('Values', 'State', FieldValue, 'whole')] : []),
    place('Pending work', 'Timers', TimerList, 'timers'),
    place('Pending work', 'Effects', EffectList, 'effects'),
  ]
}

const placeCommand = (command: ExposedCommand): Place => ({
  group: 'Commands',
  names: ['command', command.name],
  title: command.name,
  view: <CommandForm command={command} />,
})
