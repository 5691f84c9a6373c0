// The short forms of operations, and their expansion into the long form.

import { inspect, types } from 'node:util'
import type { Caller, Machine, Schema } from '@quorate/core'
import type { Role } from '../access/rules.ts'
import { identityRoles, roles } from '../access/rules.ts'
import { isUser } from '../access/users.ts'
import { RequestError, ServiceBug } from '../errors.ts'
import type {
  AnyOperation,
  Kind,
  OperationOptions,
  OutputOf,
  RunOperation,
  WatchOperation,
} from './operation.ts'
import { isVoid } from './schemas.ts'

/** The third argument of `query`. */
export interface QueryRule<Input, Result extends Schema, Kinds extends string>
  extends OperationOptions<Input, Kinds> {
  /** Lowest role that may call it. Default: `reader`. */
  readonly role?: Role
  /** The client gets the result as this schema parses it. For the watch of a table, it describes the rows. */
  readonly result?: Result
}

/** A function of the state with an input and a rule: see `query`. */
export interface Query<
  State,
  Input extends Schema,
  Value,
  Result extends Schema = never,
  Kinds extends string = never,
> {
  (state: State, input: OutputOf<Input>, caller: Caller): Value
  readonly input: Input
  readonly rule: QueryRule<never, Result, Kinds>
}

/**
 * Gives a query or a watch an input, or a rule. The schema checks the input, and `select` gets it parsed.
 *
 * ```ts
 * queries: { leasesOf: query(z.string(), (state, owner) => [...state.leases.where('owner', owner)]) }
 * ```
 */
export function query<
  State,
  Input extends Schema,
  Value,
  Result extends Schema = never,
  Kinds extends string = never,
>(
  input: Input,
  select: (state: State, input: OutputOf<Input>, caller: Caller) => Value,
  rule: QueryRule<OutputOf<Input>, Result, Kinds> = {},
): Query<State, Input, Value, NoInfer<Result>, NoInfer<Kinds>> {
  if (!isSchema(input) || typeof select !== 'function' || typeof rule !== 'object') {
    throw new TypeError(
      'query needs a Standard Schema, a function and perhaps options, as in query(z.string(), (state, name) => …, { role })',
    )
  }
  return Object.assign(select.bind(undefined), { input, rule })
}

/**
 * Returns an entry of a definition in the long form.
 *
 * @throws {TypeError} the entry is wrong; the message says where
 */
export function expandEntry(
  machine: Machine | undefined,
  kind: Kind,
  name: string,
  entry: unknown,
): AnyOperation {
  const path = `${kind}.${name}`
  const { kind: given } = Object(entry) as Partial<AnyOperation>
  if (given !== undefined && given !== kind) rejectDefinition(`${path} belongs in ${given}`)
  if (given !== undefined) return checkOperation(machine, path, entry as AnyOperation)
  const expanded = kind === 'commands' ? expandCommand(machine, name, entry) : expandSelect(kind, name, entry)
  return checkOperation(machine, path, expanded)
}

/** Returns the watch that the options `events` and `userEvents` stand for. */
export const expandEvents = (
  role: Role,
  userEvents?: (event: never, caller: Caller) => boolean,
): AnyOperation => ({
  kind: 'watches',
  summary: "Reports the machine's events",
  role: checkRoleName('events', role),
  input: null,
  result: null,
  open(_, { identity, caller }) {
    if (!isUser(identity)) return { includesEvent: () => true }
    if (userEvents === undefined) {
      throw new RequestError(
        403,
        'forbidden',
        'Users may follow events only if the service selects them with userEvents',
      )
    }
    return {
      includesEvent: (event) => checkSynchronous('userEvents', userEvents(event as never, caller)) === true,
    }
  },
})

function expandCommand(machine: Machine | undefined, name: string, entry: unknown): RunOperation {
  const rule = (
    typeof entry === 'object' && entry !== null ? entry : { role: entry }
  ) as Partial<RunOperation>
  if ('run' in rule || 'input' in rule) {
    rejectDefinition(`commands.${name} has its own input or code, so define it with operationsOf()`)
  }
  const input =
    machine?.inputs.get(name) ??
    rejectDefinition(
      `the machine has no schema for a command '${name}', so callers could send anything. Add one to its inputs. ` +
        'For a command without input, use z.void()',
    )
  return {
    summary: `Submits the command ${name}`,
    result: null,
    ...rule,
    kind: 'commands',
    role: checkRoleName(`commands.${name}`, rule.role),
    input,
    isShorthand: true,
    run: (parsed, { submit }) => Reflect.get(submit, name)(parsed),
  }
}

function expandSelect(kind: 'queries' | 'watches', name: string, select: unknown): AnyOperation {
  if (typeof select !== 'function') {
    rejectDefinition(`${kind}.${name} must be a function of the state (got ${inspect(select)})`)
  }
  const { input = null, rule } = select as { readonly input?: Schema; readonly rule?: object }
  if (input === null && select.length === 2) {
    rejectDefinition(`${kind}.${name} takes an input, so it needs a schema: query(schema, function)`)
  }
  const bind = (parsed: unknown, caller: Caller) => (state: unknown) =>
    checkSynchronous(name, select(state, parsed, caller))
  const summary =
    kind === 'queries'
      ? `Returns the result of the query ${name}`
      : `Reports the current state of ${name}, and then its changes`
  const options = { summary, role: 'reader', result: null, ...rule, input } as const
  return kind === 'queries'
    ? { ...options, kind, run: (parsed, call) => call.read(bind(parsed, call.caller)) }
    : { ...options, kind, open: (parsed, call) => call.follow(bind(parsed, call.caller)) }
}

/** Returns the result of a function of the state. @throws {ServiceBug} `query-async` */
export function checkSynchronous<Value>(name: string, selected: Value): Value {
  if (!types.isPromise(selected)) return selected
  // Without this handler, a rejection of the promise would end the process.
  selected.catch(() => {})
  const cause = new TypeError('A function of the state must be synchronous')
  throw new ServiceBug(500, 'query-async', `The function of '${name}' has returned a promise`, cause)
}

const commonOptions = ['kind', 'summary', 'role', 'names', 'input', 'result'] as const

const knownOptions: Readonly<Record<Kind, readonly (keyof RunOperation | keyof WatchOperation)[]>> = {
  commands: [
    ...commonOptions,
    'run',
    'waits',
    'retry',
    'idempotent',
    'audit',
    'inputBytesMax',
    'survivesCredential',
    'isShorthand',
  ],
  queries: [...commonOptions, 'run', 'waits', 'admitsAllUsers'],
  watches: [...commonOptions, 'open', 'worksWithoutMajority'],
}

function checkOperation(machine: Machine | undefined, path: string, operation: AnyOperation): AnyOperation {
  const { kind, role, names = 'scoped', input, retry } = operation
  for (const option of Object.keys(operation)) {
    if (!knownOptions[kind].includes(option as never)) {
      rejectDefinition(`${path} has the unknown option '${option}'`)
    }
  }
  if (role !== null || machine !== undefined) checkRoleName(`${path}.role`, role)
  if (names !== 'scoped' && typeof names !== 'function') {
    rejectDefinition(`${path}.names must be a function of the input, or 'scoped' (got ${inspect(names)})`)
  }
  for (const field of ['input', 'result'] as const) {
    if (operation[field] !== null && !isSchema(operation[field])) {
      rejectDefinition(`${path}.${field} must be a Standard Schema. If there is none, use z.void()`)
    }
  }
  // `call.submit` trusts the operation's schema. An inherited operation would bypass the new schema of its
  // command.
  const isSchemaOf = (some: Machine | undefined): boolean =>
    [...(some?.inputs.values() ?? [])].some((each) => each === input)
  if (kind === 'commands' && isSchemaOf(machine?.previous) && !isSchemaOf(machine)) {
    rejectDefinition(
      `${path}.input is a schema that this version of the machine has replaced. Use the new one`,
    )
  }
  const code = kind === 'watches' ? 'open' : 'run'
  if (typeof Reflect.get(operation, code) !== 'function') {
    rejectDefinition(`${path}.${code} must be a function`)
  }
  const isCode = typeof retry?.on === 'string' && machine?.rejections?.includes(retry.on) !== false
  if (retry !== undefined && !(isCode && typeof retry.when === 'function')) {
    rejectDefinition(
      `${path}.retry needs a rejection of the machine as 'on', and a function of the state as 'when'`,
    )
  }
  return {
    ...operation,
    input: input === null || isVoid(input) ? null : input,
    ...(retry && { waits: true }),
  }
}

const checkRoleName = (path: string, given: unknown): Role =>
  identityRoles.find((role) => role === given) ??
  rejectDefinition(`${path} must be a role: ${roles.join(', ')} (got ${inspect(given)})`)

const isSchema = (schema: unknown): schema is Schema =>
  typeof (schema as Partial<Schema> | undefined)?.['~standard']?.validate === 'function'

export function rejectDefinition(problem: string): never {
  throw new TypeError(`defineService: ${problem}`)
}
