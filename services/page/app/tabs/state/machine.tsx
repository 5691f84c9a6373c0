// The State tab: the current state of a user-defined machine, its timers and effects, and a form for each of
// its commands.
//
// Addresses: `#/state/SERVICE/field/NAME[/KEY]`, `#/state/SERVICE/timers[/KEY]`, the same with `effects`, and
// `#/command/NAME`.

import type { MachineShape } from '@quorate/client'
import type { JSX } from 'preact'
import { explainDenial, isRestricted, status } from '../../group/group.ts'
import { usePollRefreshKey, useQuery } from '../../group/hooks.ts'
import { linkTo, route } from '../../shared/address.ts'
import { EmptyState, ErrorMessage } from '../../shared/components.tsx'
import { formatNumber } from '../../shared/format.ts'
import { CommandForm, type ExposedCommand, useExposedCommands } from './command-form.tsx'
import { EffectList, FieldValue, TableView, TimerList } from './machine-lists.tsx'

/** These services have their own tabs. */
const builtInServices = ['locks', 'store', 'jobs']

export const isUserService = (service: string): boolean => !builtInServices.includes(service)

/** Returns the group's user-defined services. */
export function listUserServices(): readonly string[] {
  return status.value?.services.filter(isUserService) ?? []
}

/** A link in the tab's menu, and the view that it opens. */
interface MenuItem {
  /** Heading of the menu section that contains the item. */
  readonly section: string

  /** The segments of the item's address. */
  readonly segments: readonly string[]

  readonly title: string

  /** Number of rows, if the item is a table. */
  readonly count?: number | null

  readonly view: JSX.Element
}

export function Machine(): JSX.Element | null {
  const refreshKey = usePollRefreshKey()
  const denial = explainStateDenial()
  const shapes = useQuery(({ admin }) => admin.query.machine, denial === null ? undefined : null, refreshKey)
  const commands = useExposedCommands()

  // A user who may not see the state still gets the command forms.
  const isAwaitingShapes = denial === null && shapes.data === undefined
  if (commands.data === undefined || isAwaitingShapes) {
    return <ErrorMessage error={shapes.error ?? commands.error} />
  }

  const { services = [], isCombined = false } = shapes.data ?? {}
  const stateItems = services
    .filter(({ service }) => listUserServices().includes(service))
    .flatMap((shape) => listStateItems(shape, { isCombined, refreshKey }))

  const items = [...stateItems, ...commands.data.map(toCommandItem)]

  const activeItem = items.find(matchesRoute) ?? items[0]
  if (activeItem === undefined) {
    return <EmptyState title="You cannot see the state of this service">{denial}</EmptyState>
  }

  const sections = [...new Set(items.map(({ section }) => section))]

  return (
    <div class="machine">
      <nav class="panel" aria-label="Parts of the service">
        {sections.map((section) => (
          <section key={section}>
            <h2>{section}</h2>
            {items.filter((item) => item.section === section).map((item) => renderLink(item, activeItem))}
          </section>
        ))}
        {denial !== null && <p class="hint">The state is hidden. {denial}</p>}
      </nav>
      <div key={linkTo(...activeItem.segments)}>{activeItem.view}</div>
    </div>
  )
}

function explainStateDenial(): string | null {
  if (isRestricted.value) return 'Your token may use only names with certain prefixes.'
  return explainDenial('operator')
}

function matchesRoute(item: MenuItem): boolean {
  return item.segments.every((segment, index) => route.value[index] === segment)
}

function renderLink(item: MenuItem, activeItem: MenuItem): JSX.Element {
  const address = linkTo(...item.segments)

  return (
    <a key={address} href={address} aria-current={item === activeItem ? 'page' : undefined}>
      <span class="name">{item.title}</span>
      {typeof item.count === 'number' && <span class="now">{formatNumber(item.count)}</span>}
    </a>
  )
}

interface StateItemOptions {
  /** True if the machine combines several services, each with its own part of the state. */
  readonly isCombined: boolean

  readonly refreshKey: number
}

function listStateItems(
  { service, fields }: MachineShape,
  { isCombined, refreshKey }: StateItemOptions,
): MenuItem[] {
  const viewProps = { service, root: isCombined ? [service] : [], refreshKey }
  const qualify = (section: string): string => (isCombined ? `${section} of ${service}` : section)

  const createItem = (
    section: string,
    title: string,
    View: typeof TimerList,
    subpath: string[],
  ): MenuItem => {
    const segments = ['state', service, ...subpath]
    return { section: qualify(section), title, segments, view: <View {...viewProps} segments={segments} /> }
  }

  const tables = fields.filter(({ rows }) => rows !== null)
  const tableItems = tables.map((table) => {
    const segments = ['state', service, 'field', table.name]
    const view = <TableView {...viewProps} segments={segments} table={table} />
    return { section: qualify('Tables'), title: table.name, count: table.rows, segments, view }
  })

  const values = fields.filter(({ rows }) => rows === null)
  const valueItems = values.map(({ name }) => createItem('Values', name, FieldValue, ['field', name]))

  // A state that is not an object has no fields, so it is shown as a whole.
  if (fields.length === 0) valueItems.push(createItem('Values', 'State', FieldValue, ['whole']))

  return [
    ...tableItems,
    ...valueItems,
    createItem('Pending work', 'Timers', TimerList, ['timers']),
    createItem('Pending work', 'Effects', EffectList, ['effects']),
  ]
}

function toCommandItem(command: ExposedCommand): MenuItem {
  return {
    section: 'Commands',
    segments: ['command', command.name],
    title: command.name,
    view: <CommandForm command={command} />,
  }
}
