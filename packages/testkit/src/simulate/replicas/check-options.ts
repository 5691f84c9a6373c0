// Checks the options of `simulate` before anything runs.

import { inspect } from 'node:util'
import { QuorateError } from '@quorate/core'
import {
  failOnProblem,
  isMachine,
  lowestVersion,
  type Machine,
  MachineView,
  unknownName,
} from '@quorate/core/internal/simulation'
import { denseFaults } from '../world/fault-plan.ts'
import type { AnySimulateOptions } from './simulate.ts'

/** The options that are whole numbers, with their lowest values. */
const leastOf = { seed: 0, seeds: 1, nodes: 1, learners: 0, steps: 0 } as const

const clientNames = ['client', 'invariant', 'previous']
const names = [
  ...Object.keys(leastOf),
  ...clientNames,
  'disks',
  'upgrade',
  'faults',
  'plan',
  'beforeRun',
  'model',
  'neverSucceeds',
]

/** @throws {QuorateError} `BadOption`: an option is wrong, and the message says which */
export function checkOptions(machine: unknown, options: AnySimulateOptions): void {
  if (!isMachine(machine)) bad('the first argument must be a machine, as `defineMachine` returns it')
  if (!isObject(options)) bad('options are missing; give at least a client')
  failOnProblem('simulate: ', unknownName(Object.keys(options), names, 'option '))
  for (const [name, least] of Object.entries(leastOf)) checkWhole(name, member(options, name) ?? least, least)
  const { model, faults, plan, upgrade, neverSucceeds = [] } = options
  for (const name of ['disks', 'upgrade']) checkLike(name, member(options, name) ?? true, true)
  if (upgrade === true && machine.previous === undefined) {
    bad('upgrade is true, but the machine has no previous')
  }
  checkClients(machine, options, '', upgrade !== false)
  if (model !== undefined && typeof member(model, 'step') !== 'function') {
    bad(`model must be an object with initial and step${got(model)}`)
  }
  if (!Array.isArray(neverSucceeds) || neverSucceeds.some((name) => typeof name !== 'string')) {
    bad(`neverSucceeds must be an array of command names${got(neverSucceeds)}`)
  }
  if (plan !== undefined) checkPlan(plan)
  if (faults === undefined) return
  checkLike('faults', faults, denseFaults)
  const [least, most, ...others] = faults.stepsPerFault ?? denseFaults.stepsPerFault
  if (!(least <= most) || others.length > 0) {
    bad(`faults.stepsPerFault must be [least, most]${got(faults.stepsPerFault)}`)
  }
}

export function bad(message: string): never {
  throw new QuorateError('BadOption', `simulate: ${message}`)
}

/** Checks `client`, `invariant` and `previous` for one version of the machine. */
function checkClients(machine: Machine, options: object, path: string, mayUpgrade: boolean): void {
  const [client, invariant, previous] = clientNames.map((name) => member(options, name))
  if (typeof client !== 'function') {
    bad(
      `${path}client must be a function that submits and reads, such as ({ submit }) => submit('add', 1)${got(client)}`,
    )
  }
  if (invariant !== undefined && typeof invariant !== 'function') {
    bad(`${path}invariant must be a function${got(invariant)}`)
  }
  if (previous === undefined) {
    if (mayUpgrade && !new MachineView(machine).canShow(lowestVersion(machine))) {
      bad(
        `${path}previous is missing. The client of version ${machine.version} cannot use the group before migrate has ` +
          'run. Give previous: { client } for the version before it, or upgrade: false',
      )
    }
    return
  }
  if (machine.previous === undefined) {
    bad(`${path}previous was given, but version ${machine.version} of the machine has no previous`)
  }
  if (!isObject(previous)) bad(`${path}previous must be an object with a client${got(previous)}`)
  failOnProblem('simulate: ', unknownName(Object.keys(previous), clientNames, `${path}previous.`))
  checkClients(machine.previous, previous, `${path}previous.`, mayUpgrade)
}

function checkPlan(plan: unknown): void {
  const steps = member(plan, 'steps')
  if (!Array.isArray(steps)) bad(`plan must be the plan of a SimulationFailure${got(plan)}`)
  checkWhole('plan.seed', member(plan, 'seed'), 0)
  for (const [place, step] of steps.entries()) checkWhole(`plan.steps[${place}]`, step, 0)
}

/**
 * Checks that `value` has the form of `example`: a number, a boolean, a list of numbers, or an object of
 * these.
 */
function checkLike(path: string, value: unknown, example: unknown): void {
  if (typeof example === 'number') checkWhole(path, value, 0)
  else if (typeof example === 'boolean') {
    if (typeof value !== 'boolean') bad(`${path} must be true or false${got(value)}`)
  } else if (Array.isArray(example)) {
    if (!Array.isArray(value) || value.length === 0) bad(`${path} must be an array of numbers${got(value)}`)
    for (const [place, each] of value.entries()) checkWhole(`${path}[${place}]`, each, 1)
  } else {
    if (!isObject(value)) bad(`${path} must be an object${got(value)}`)
    failOnProblem('simulate: ', unknownName(Object.keys(value), Object.keys(example as object), `${path}.`))
    for (const [name, each] of Object.entries(value)) {
      checkLike(`${path}.${name}`, each, member(example, name))
    }
  }
}

function checkWhole(path: string, value: unknown, least: number): void {
  if (!Number.isSafeInteger(value) || (value as number) < least) {
    bad(`${path} must be an integer of at least ${least}${got(value)}`)
  }
}

const got = (value: unknown): string => ` (got ${inspect(value, { depth: 0 })})`

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null

const member = (value: unknown, name: string): unknown =>
  isObject(value) ? (value as Record<string, unknown>)[name] : undefined
