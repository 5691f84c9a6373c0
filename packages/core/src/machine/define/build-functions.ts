// Validates the functions in a machine's definition and converts them to the form in which a replica calls
// them. On the way, reducers are wrapped in run-time checks for the mistakes that the compiler cannot catch,
// such as rejecting a command with an undeclared code.

import { inspect } from 'node:util'
import { badOption } from '../../errors.ts'
import { forbidReturnedState } from '../determinism/returned-state.ts'
import { buildEffectFunctions } from '../effects/definitions.ts'
import { isReserved } from '../effects/effects.ts'
import {
  type MachineFunctions,
  type ReducerFunction,
  type UserFunction,
  withPublicContext,
} from '../run/machine-functions.ts'
import type { Machine } from './machine.ts'
import type { Context } from './reducer-context.ts'
import { forbidUndeclaredCodes } from './rejections.ts'
import { addSettings, findSettings, withoutSettings } from './settings/settings.ts'

/** A definition whose `name` and `previous` are known to be valid. The other options could be anything. */
interface UncheckedDefinition {
  readonly name: string
  readonly previous?: Machine | undefined
  readonly initial: unknown
  readonly reducers: unknown
  readonly timers?: unknown
  readonly effects?: unknown
  readonly onMembership?: unknown
  readonly onSettings?: unknown
  readonly migrate?: unknown
}

type UserMigrate = (oldState: unknown, ctx: Context) => unknown

/** Commands become methods of `replica.submit`, and JavaScript would call these methods implicitly. */
const implicitMethodNames = ['then', 'toJSON']

/**
 * Builds the functions of one version of a machine.
 *
 * @throws {QuorateError} `BadOption` if a function is missing, is asynchronous or has a reserved name
 */
export function buildFunctions(
  definition: UncheckedDefinition,
  rejections: Machine['rejections'],
  settings: Machine['settings'],
): MachineFunctions {
  const { name, initial, reducers, onMembership, migrate } = definition
  const timers = definition.timers ?? {}
  const effects = definition.effects ?? {}

  if (typeof initial !== 'function') {
    badOption(`machine '${name}' needs initial(), which returns the first state`)
  }
  if (typeof reducers !== 'object' || reducers === null) {
    badOption(`machine '${name}' needs reducers: an object with a function for each command. It may be empty`)
  }
  checkOptionalFunction('onMembership', onMembership)
  checkOptionalFunction('migrate', migrate)
  if (typeof timers !== 'object') {
    badOption(`timers must be an object with a function for each timer (got ${inspect(timers)})`)
  }
  checkReducersAndTimers(reducers, timers)

  // The cast is needed because the compiler cannot check commands that come from the log.
  const functions = {
    hasParts: false,
    reducers: wrapReducers(reducers, rejections),
    timers: wrapReducers(timers),
    ...buildEffectFunctions(effects),
    initial,
    onMembership: onMembership === undefined ? [] : [withPublicContext(onMembership as UserFunction)],
    migrate: wrapMigrate(migrate as UserMigrate | undefined),
    declaredMigrate: migrate,
  } as unknown as MachineFunctions

  return addSettingsSupport(functions, settings, definition)
}

/** Adds the handling of settings. Even a machine without settings may have to drop those of `previous`. */
function addSettingsSupport(
  functions: MachineFunctions,
  settings: Machine['settings'],
  { name, previous, onSettings }: UncheckedDefinition,
): MachineFunctions {
  if (onSettings !== undefined) checkSynchronous('hook onSettings', onSettings)

  if (settings === null) {
    if (onSettings !== undefined) {
      badOption(`machine '${name}' has onSettings, but no settings. Declare them, or remove it`)
    }
    return withoutSettings(functions, { hadSettings: Boolean(previous?.settings) })
  }

  const wouldOverwriteField =
    previous?.settings === null && findSettings(previous.functions.initial()) !== undefined
  if (wouldOverwriteField && functions.migrate === undefined) {
    badOption(
      `the settings of machine '${name}' would replace the field 'settings' of its previous state. Add a migrate that moves this data`,
    )
  }

  const hook = onSettings === undefined ? undefined : withPublicContext(onSettings as UserFunction)
  return addSettings(functions, settings, hook)
}

function wrapReducers(
  reducers: object,
  rejections: Machine['rejections'] = null,
): ReadonlyMap<string, ReducerFunction> {
  const wrapped = new Map<string, ReducerFunction>()
  for (const [name, reducer] of Object.entries(reducers)) {
    const checked = forbidUndeclaredCodes(name, forbidReturnedState(name, reducer), rejections)
    wrapped.set(name, withPublicContext(checked))
  }
  return wrapped
}

function wrapMigrate(migrate: UserMigrate | undefined): MachineFunctions['migrate'] {
  if (migrate === undefined) return undefined
  return (oldState, context) => migrate(oldState, context.publicContext)
}

function checkReducersAndTimers(reducers: object, timers: object): void {
  for (const [name, reducer] of Object.entries(reducers)) {
    checkSynchronous(`reducer '${name}'`, reducer)
    if (isReserved(name)) {
      badOption(`the reducer '${name}' needs another name: names that start with $ belong to Quorate`)
    }
  }

  for (const [name, timer] of Object.entries(timers)) checkSynchronous(`timer '${name}'`, timer)

  const implicitName = implicitMethodNames.find((name) => Object.hasOwn(reducers, name))
  if (implicitName !== undefined) {
    badOption(
      `no command can be named '${implicitName}', because \`await\` and \`JSON.stringify\` look up such names on any object`,
    )
  }
}

function checkOptionalFunction(option: string, value: unknown): void {
  if (value !== undefined && typeof value !== 'function') {
    badOption(`${option} must be a function if it is set (got ${inspect(value)})`)
  }
}

function checkSynchronous(subject: string, value: unknown): void {
  if (typeof value !== 'function') badOption(`the ${subject} must be a function (got ${inspect(value)})`)

  // Async functions and generators have different constructors.
  if (value.constructor.name !== 'Function') {
    badOption(`the ${subject} must be a plain, synchronous function. Do asynchronous work before submit`)
  }
}
