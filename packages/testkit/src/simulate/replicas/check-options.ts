// Validates the arguments of `simulate` before anything runs. Simulations may be written in plain JavaScript,
// so these checks do not rely on the declared types.

import { inspect } from 'node:util'
import {
  failOnProblem,
  isMachine,
  lowestVersion,
  type Machine,
  MachineView,
  unknownName,
} from '@quorate/core/internal/simulation'
import { denseFaults, type FaultPlan } from '../world/fault-plan.ts'
import { messagePrefix, throwBadOption } from './bad-option.ts'
import type { AnySimulateOptions } from './simulate.ts'

/** The integer options, each with its minimum. */
const integerMinimums = { seed: 0, seeds: 1, nodes: 1, learners: 0, steps: 0 } as const

const booleanOptions = ['disks', 'upgrade']

/** The options that can be repeated under `previous`, for an older version of the machine. */
const versionOptions = ['client', 'invariant', 'previous']

const knownOptions = [
  ...Object.keys(integerMinimums),
  ...versionOptions,
  ...booleanOptions,
  'faults',
  'plan',
  'beforeRun',
  'model',
  'perform',
  'check',
  'neverSucceeds',
]

/** @throws {QuorateError} `BadOption` with a message that names the first invalid option */
export function checkOptions(machine: unknown, options: AnySimulateOptions): void {
  if (!isMachine(machine)) {
    throwBadOption('the first argument must be a machine, as `defineMachine` returns it')
  }
  if (!isObject(options)) throwBadOption('options are missing; give at least a client')

  checkKeys(options, knownOptions, 'option ')
  checkScalars(options)

  const { model, perform, check, faults, plan, upgrade, neverSucceeds } = options
  if (upgrade === true && machine.previous === undefined) {
    throwBadOption('upgrade is true, but the machine has no previous')
  }

  const mayUpgrade = upgrade !== false
  checkVersionOptions(machine, options, '', mayUpgrade)

  if (model !== undefined) checkModel(model)
  if (perform !== undefined) checkHandlers(machine, perform)
  if (check !== undefined && typeof check !== 'function') throwBadValue('check must be a function', check)
  if (neverSucceeds !== undefined) checkNeverSucceeds(neverSucceeds)
  if (plan !== undefined) checkPlan(plan)
  if (faults !== undefined) checkFaults(faults)
}

function checkScalars(options: object): void {
  for (const [name, minimum] of Object.entries(integerMinimums)) {
    const value = fieldOf(options, name)
    if (value != null) checkInteger(name, value, minimum)
  }

  for (const name of booleanOptions) {
    const value = fieldOf(options, name)
    if (value != null) checkBoolean(name, value)
  }
}

/** Checks `client` and `invariant` for one version of the machine, and then recurses into `previous`. */
function checkVersionOptions(machine: Machine, options: object, path: string, mayUpgrade: boolean): void {
  const client = fieldOf(options, 'client')
  if (typeof client !== 'function') {
    const example = "({ submit }) => submit('add', 1)"
    throwBadValue(`${path}client must be a function that submits and reads, such as ${example}`, client)
  }

  const invariant = fieldOf(options, 'invariant')
  if (invariant !== undefined && typeof invariant !== 'function') {
    throwBadValue(`${path}invariant must be a function`, invariant)
  }

  const previous = fieldOf(options, 'previous')
  if (previous === undefined) {
    if (mayUpgrade) checkClientSupportsOldestVersion(machine, path)
    return
  }

  if (machine.previous === undefined) {
    throwBadOption(`${path}previous was given, but version ${machine.version} of the machine has no previous`)
  }
  if (!isObject(previous)) throwBadValue(`${path}previous must be an object with a client`, previous)

  checkKeys(previous, versionOptions, `${path}previous.`)
  checkVersionOptions(machine.previous, previous, `${path}previous.`, mayUpgrade)
}

/**
 * An upgrade starts at the oldest version, so the oldest client must be able to read that version's state.
 */
function checkClientSupportsOldestVersion(machine: Machine, path: string): void {
  if (new MachineView(machine).canShow(lowestVersion(machine))) return

  throwBadOption(
    `${path}previous is missing. ` +
      `The client of version ${machine.version} cannot use the group before migrate has run. ` +
      'Give previous: { client } for the version before it, or upgrade: false',
  )
}

function checkModel(model: unknown): void {
  if (typeof fieldOf(model, 'step') !== 'function') {
    throwBadValue('model must be an object with initial and step', model)
  }
}

function checkHandlers(machine: Machine, handlers: unknown): void {
  if (!isObject(handlers)) {
    throwBadValue('perform must be an object with a function for each effect', handlers)
  }

  checkKeys(handlers, [...machine.effects.keys()], 'effect named ')
  for (const [name, handler] of Object.entries(handlers)) {
    if (typeof handler !== 'function') throwBadValue(`perform.${name} must be a function`, handler)
  }
}

function checkNeverSucceeds(names: unknown): void {
  if (!Array.isArray(names) || names.some((name) => typeof name !== 'string')) {
    throwBadValue('neverSucceeds must be an array of command names', names)
  }
}

function checkPlan(plan: unknown): void {
  const steps = fieldOf(plan, 'steps')
  if (!Array.isArray(steps)) throwBadValue('plan must be the plan of a SimulationFailure', plan)

  checkInteger('plan.seed', fieldOf(plan, 'seed'), 0)
  for (const [index, step] of steps.entries()) checkInteger(`plan.steps[${index}]`, step, 0)
}

function checkFaults(faults: Partial<FaultPlan>): void {
  checkShape('faults', faults, denseFaults)

  const range = faults.stepsPerFault ?? denseFaults.stepsPerFault
  const [least, most] = range
  if (range.length !== 2 || least > most) throwBadValue('faults.stepsPerFault must be [least, most]', range)
}

/** Checks that `value` has the same shape as `template`, except that an object may omit fields. */
function checkShape(path: string, value: unknown, template: unknown): void {
  if (typeof template === 'number') {
    checkInteger(path, value, 0)
  } else if (typeof template === 'boolean') {
    checkBoolean(path, value)
  } else if (Array.isArray(template)) {
    checkPositiveIntegers(path, value)
  } else {
    checkFields(path, value, template as object)
  }
}

function checkFields(path: string, value: unknown, template: object): void {
  if (!isObject(value)) throwBadValue(`${path} must be an object`, value)

  checkKeys(value, Object.keys(template), `${path}.`)
  for (const [name, field] of Object.entries(value)) {
    checkShape(`${path}.${name}`, field, fieldOf(template, name))
  }
}

function checkKeys(value: object, knownKeys: string[], keyPrefix: string): void {
  failOnProblem(messagePrefix, unknownName(Object.keys(value), knownKeys, keyPrefix))
}

function checkPositiveIntegers(path: string, value: unknown): void {
  if (!Array.isArray(value) || value.length === 0) throwBadValue(`${path} must be an array of numbers`, value)

  for (const [index, item] of value.entries()) checkInteger(`${path}[${index}]`, item, 1)
}

function checkInteger(path: string, value: unknown, minimum: number): void {
  if (!Number.isSafeInteger(value) || (value as number) < minimum) {
    throwBadValue(`${path} must be an integer of at least ${minimum}`, value)
  }
}

function checkBoolean(path: string, value: unknown): void {
  if (typeof value !== 'boolean') throwBadValue(`${path} must be true or false`, value)
}

function throwBadValue(requirement: string, value: unknown): never {
  throwBadOption(`${requirement} (got ${inspect(value, { depth: 0 })})`)
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

function fieldOf(value: unknown, name: string): unknown {
  return isObject(value) ? (value as Record<string, unknown>)[name] : undefined
}
