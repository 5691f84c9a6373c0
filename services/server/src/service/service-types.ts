// The type-level half of `defineService`. An entry is one property of `commands`, `queries` or `watches`, in
// either the short form (a role, an options object or a function) or the long form from `operationsOf`.
//
// This file defines which entries are allowed (`…Entries`), derives the client's methods from them
// (`…Calls`), and turns incorrect entries into readable compiler errors (`…Mistakes`). A mistake is a string
// literal type that holds the message, or `never` if all is well.
//
// Two idioms recur: `T extends unknown ? … : never` distributes over a union, and `[T] extends [never]` tests
// for `never` without distributing.

import type { Change } from '@quorate/client'
import type { Caller, Commands, RejectionCodeOf, Schema, StateOf } from '@quorate/core'
import type { Role } from '../access/rules.ts'
import type { ParsedCommands } from './call.ts'
import type {
  CommandOptions,
  InputOf,
  Kind,
  MachineShape,
  OperationOptions,
  OutputOf,
  Returned,
  Rows,
} from './operation.ts'

/** An entry in the long form that can run on the machine `M`. */
interface LongEntry<K extends Kind, M> {
  readonly kind: K
  readonly types?: { readonly machine: (shape: MachineShape<M>) => void }
}

/** The short form of a command with options. It submits the machine's command of the same name. */
interface CommandRule<M, Input> extends OperationOptions<Input>, CommandOptions<M, Input> {
  readonly kind?: undefined

  /** Lowest role that may submit it. */
  readonly role: Role

  /** The client gets the reducer's result as this schema parses it. */
  readonly result?: Schema
}

type InputOfCall<Call> = Call extends (input: infer Input) => unknown ? Input : never
type ResultOfCall<Call> = Call extends (...args: never) => infer Result ? Result : never

/** The entries allowed in `commands`. The short form requires a machine command with the same name. */
export type CommandEntries<M, Names extends string> = {
  readonly [Name in Names]:
    | LongEntry<'commands', M>
    | (Name extends keyof ParsedCommands<M>
        ? Role | CommandRule<M, InputOfCall<ParsedCommands<M>[Name]>>
        : never)
}

/** The entries allowed in `queries` or `watches`. */
export type ReadEntries<K extends Kind, M> = Readonly<
  Record<string, ((state: StateOf<M>, input: never, caller: Caller) => unknown) | LongEntry<K, M>>
>

/** The field `types` of an entry in the long form; otherwise `never`. */
type TypesOf<Entry> = Entry extends { readonly kind: Kind; readonly types?: infer Types }
  ? NonNullable<Types>
  : never

/** The type of a field, taken from those members of a union that have it. */
type Field<Union, Name extends string> = Union extends unknown
  ? Name extends keyof Union
    ? Union[Name]
    : never
  : never

/** The options of an entry in the short form. */
type RuleOf<Entry> = Entry extends { readonly rule: infer Rule } ? Rule : Entry

type ResultSchemaOf<Entry> = Extract<Field<RuleOf<Entry>, 'result'>, Schema>

/** The type that the client gets when an entry returns `Value`, after any `result` schema has parsed it. */
type Sent<Entry, Value> = [ResultSchemaOf<Entry>] extends [never] ? Value : OutputOf<ResultSchemaOf<Entry>>

/** A method of the client. Its argument is optional if the input may be `undefined`. */
type ClientCall<Input, Result> = (
  ...input: undefined extends Input ? [input?: Input] : [input: Input]
) => Result

type LongCall<Entry> = ClientCall<Field<TypesOf<Entry>, 'input'>, Field<TypesOf<Entry>, 'result'>>

/** For each command, the type of a function from the caller's input to the result. */
export type CommandCalls<M, Entries> = {
  readonly [Name in keyof Entries]: Entries[Name] extends { readonly kind: Kind }
    ? LongCall<Entries[Name]>
    : Commands<M>[Name & keyof Commands<M>] extends (...input: infer Input) => infer Result
      ? (...input: Input) => Sent<Entries[Name], Awaited<Result>>
      : never
}

/** Like `CommandCalls`, for queries or watches. A watch of rows reaches the client as a list of changes. */
export type ReadCalls<K extends Kind, Entries> = {
  readonly [Name in keyof Entries]: Entries[Name] extends (...args: never) => infer Value
    ? ClientCall<
        Entries[Name] extends { readonly input: infer Input extends Schema } ? InputOf<Input> : undefined,
        [K, Value] extends ['watches', Rows<infer Row>]
          ? readonly Change<Sent<Entries[Name], Row>>[]
          : Sent<Entries[Name], Value>
      >
    : LongCall<Entries[Name]>
}

/** The context that all these entries accept. */
export type NeededContext<Entries> = [Field<TypesOf<Entries>, 'context'>] extends [
  (context: infer Context) => void,
]
  ? Context
  : unknown

type KeysOf<Union> = Union extends unknown ? keyof Union : never

/** The kinds of names that an entry uses, all of which `prefixKinds` must list. */
type PrefixKindsOf<Entry> =
  Field<TypesOf<Entry>, 'prefixKinds'> | KeysOf<ResultOfCall<Field<RuleOf<Entry>, 'names'>>>

/**
 * The type of an option such as `commands`. The expected type of an incorrect entry is its error message,
 * which makes the compiler quote that message in a one-line error.
 *
 * The compiler first checks a definition without its functions. `Actual` is still `unknown` in that pass, so
 * every entry must be accepted.
 */
export type Checked<K extends Kind, Actual, Allowed, Mistakes> = unknown extends Actual
  ? Allowed | Readonly<Record<string, object | string>>
  : [Mistakes[keyof Mistakes]] extends [never]
    ? Actual & Allowed
    : NoInfer<{
        readonly [Name in keyof Mistakes]: [Mistakes[Name]] extends [never]
          ? Allowed[Name & keyof Allowed]
          : `${K}.${Name & string}: ${Mistakes[Name] & string}`
      }>

/** The first of two messages that is not `never`. */
type FirstMistake<First, Second> = [First] extends [never] ? Second : First

/** The mistakes that any kind of entry can have. `Value` is the type that its function returns. */
type EntryMistake<K extends Kind, Entry, Value, Kinds> =
  | `it belongs in ${Exclude<Field<Entry, 'kind'>, K> & string}`
  | `prefixKinds lacks '${Exclude<PrefixKindsOf<Entry>, Kinds> & string}'`
  | ([ResultSchemaOf<Entry>] extends [never]
      ? never
      : [Value] extends [Returned<InputOf<ResultSchemaOf<Entry>>>]
        ? never
        : 'the schema result does not accept what the function returns')

/** The mistakes in a command's short form, which is a role or an options object. */
type RuleMistake<M, Rule> = Rule extends string
  ? `there is no role '${Exclude<Rule, Role>}'`
  :
      | `there is no option '${Exclude<keyof Rule, keyof CommandRule<M, never>> & string}'`
      | (Rule extends { readonly role: infer RoleName } ? RuleMistake<M, RoleName> : 'role is missing')
      | `retry.on: the machine has no rejection '${Exclude<Field<Field<Rule, 'retry'>, 'on'>, RejectionCodeOf<M>> & string}'`

export type CommandMistakes<M, Entries, Kinds> = {
  readonly [Name in keyof Entries]: Entries[Name] extends { readonly kind: Kind }
    ? EntryMistake<'commands', Entries[Name], never, Kinds>
    : Name extends keyof Commands<M>
      ? FirstMistake<
          RuleMistake<M, Entries[Name]>,
          EntryMistake<'commands', Entries[Name], Awaited<ResultOfCall<Commands<M>[Name]>>, Kinds>
        >
      : `the machine has no command '${Name & string}'`
}

/** The mistakes in a query or a watch. Only a watch may return rows, and then in every branch. */
type ReadMistake<K extends Kind, Entry, Value, Kinds> = [Value] extends [never]
  ? EntryMistake<K, Entry, never, Kinds>
  : [K, Value] extends ['watches', Rows<infer Row>]
    ? EntryMistake<K, Entry, Row, Kinds>
    : FirstMistake<UnsendableMistake<K, Value>, EntryMistake<K, Entry, Value, Kinds>>

/** Iterators, rows and promises cannot be sent as plain values. */
type UnsendableMistake<K extends Kind, Value> = [
  Extract<Value, IterableIterator<unknown> | Rows<unknown>>,
] extends [never]
  ? AsyncMistake<Value>
  : RowsMistake<K>

type AsyncMistake<Value> = [Value] extends [Promise<unknown>] ? 'the function must be synchronous' : never

type RowsMistake<K extends Kind> = K extends 'watches'
  ? 'return rows without a limit in every branch, or an array in every branch: [...rows]'
  : 'return an array: [...rows]'

export type ReadMistakes<K extends Kind, Entries, Kinds> = {
  readonly [Name in keyof Entries]: ReadMistake<K, Entries[Name], NotAny<ResultOfCall<Entries[Name]>>, Kinds>
}

/** A function with an error in its body returns `any`, which must not cause a second error. */
type NotAny<Value> = [unknown] extends [Value] ? ([Value] extends [object] ? never : Value) : Value
