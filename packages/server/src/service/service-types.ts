// The types that follow from the entries of a definition: those of the client, and the checks of the wiring.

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

export type CommandEntries<M, Names extends string> = {
  readonly [Name in Names]:
    | LongEntry<'commands', M>
    | (Name extends keyof ParsedCommands<M>
        ? Role | CommandRule<M, InputOfCall<ParsedCommands<M>[Name]>>
        : never)
}

export type ReadEntries<K extends Kind, M> = Readonly<
  Record<string, ((state: StateOf<M>, input: never, caller: Caller) => unknown) | LongEntry<K, M>>
>

/** The field `types` of an entry in the long form; otherwise `never`. */
type TypesOf<Entry> = Entry extends { readonly kind: Kind; readonly types?: infer Types }
  ? NonNullable<Types>
  : never

type Field<Some, Name extends string> = Some extends unknown
  ? Name extends keyof Some
    ? Some[Name]
    : never
  : never

/** The options of an entry in the short form. */
type RuleOf<Entry> = Entry extends { readonly rule: infer Rule } ? Rule : Entry

type ResultSchemaOf<Entry> = Extract<Field<RuleOf<Entry>, 'result'>, Schema>

/** What the client gets if the code of an entry returns `Value`. */
type Sent<Entry, Value> = [ResultSchemaOf<Entry>] extends [never] ? Value : OutputOf<ResultSchemaOf<Entry>>

type ClientCall<Input, Result> = (
  ...input: undefined extends Input ? [input?: Input] : [input: Input]
) => Result

type LongCall<Entry> = ClientCall<Field<TypesOf<Entry>, 'input'>, Field<TypesOf<Entry>, 'result'>>

/** For each command, the type of a function from the caller's input to the result. */
export type CommandCalls<M, All> = {
  readonly [Name in keyof All]: All[Name] extends { readonly kind: Kind }
    ? LongCall<All[Name]>
    : Commands<M>[Name & keyof Commands<M>] extends (...input: infer Input) => infer Result
      ? (...input: Input) => Sent<All[Name], Awaited<Result>>
      : never
}

/** Like `CommandCalls`, for queries or watches. */
export type ReadCalls<K extends Kind, All> = {
  readonly [Name in keyof All]: All[Name] extends (...args: never) => infer Value
    ? ClientCall<
        All[Name] extends { readonly input: infer Input extends Schema } ? InputOf<Input> : undefined,
        [K, Value] extends ['watches', Rows<infer Row>]
          ? readonly Change<Sent<All[Name], Row>>[]
          : Sent<All[Name], Value>
      >
    : LongCall<All[Name]>
}

/** The context that all these entries accept. */
export type NeededContext<Entries> = [Field<TypesOf<Entries>, 'context'>] extends [
  (context: infer Context) => void,
]
  ? Context
  : unknown

type KeysOf<Some> = Some extends unknown ? keyof Some : never

type PrefixKindsOf<Entry> =
  | Field<TypesOf<Entry>, 'prefixKinds'>
  | KeysOf<ResultOfCall<Field<RuleOf<Entry>, 'names'>>>

/**
 * The type of an option such as `commands`. The type of a wrong entry is its message, so that the compiler's
 * error is one line that quotes it. The compiler first checks a definition without its functions. `Given` is
 * then still unknown, and any entry must pass.
 */
export type Checked<K extends Kind, Given, Entries, Mistakes> = unknown extends Given
  ? Entries | Readonly<Record<string, object | string>>
  : [Mistakes[keyof Mistakes]] extends [never]
    ? Given & Entries
    : NoInfer<{
        readonly [Name in keyof Mistakes]: [Mistakes[Name]] extends [never]
          ? Entries[Name & keyof Entries]
          : `${K}.${Name & string}: ${Mistakes[Name] & string}`
      }>

/** The first of two messages that is not `never`. */
type Or<First, Second> = [First] extends [never] ? Second : First

type EntryMistake<K extends Kind, Entry, Value, Kinds> =
  | `it belongs in ${Exclude<Field<Entry, 'kind'>, K> & string}`
  | `prefixKinds lacks '${Exclude<PrefixKindsOf<Entry>, Kinds> & string}'`
  | ([ResultSchemaOf<Entry>] extends [never]
      ? never
      : [Value] extends [Returned<InputOf<ResultSchemaOf<Entry>>>]
        ? never
        : 'the schema result does not accept what the function returns')

type RuleMistake<M, Rule> = Rule extends string
  ? `there is no role '${Exclude<Rule, Role>}'`
  :
      | `there is no option '${Exclude<keyof Rule, keyof CommandRule<M, never>> & string}'`
      | (Rule extends { readonly role: infer Given } ? RuleMistake<M, Given> : 'role is missing')
      | `retry.on: the machine has no rejection '${Exclude<Field<Field<Rule, 'retry'>, 'on'>, RejectionCodeOf<M>> & string}'`

export type CommandMistakes<M, All, Kinds> = {
  readonly [Name in keyof All]: All[Name] extends { readonly kind: Kind }
    ? EntryMistake<'commands', All[Name], never, Kinds>
    : Name extends keyof Commands<M>
      ? Or<
          RuleMistake<M, All[Name]>,
          EntryMistake<'commands', All[Name], Awaited<ResultOfCall<Commands<M>[Name]>>, Kinds>
        >
      : `the machine has no command '${Name & string}'`
}

type ReadMistake<K extends Kind, Entry, Value, Kinds> = [Value] extends [never]
  ? EntryMistake<K, Entry, never, Kinds>
  : [K, Value] extends ['watches', Rows<infer Row>]
    ? EntryMistake<K, Entry, Row, Kinds>
    : [Extract<Value, IterableIterator<unknown> | Rows<unknown>>] extends [never]
      ? [Value] extends [Promise<unknown>]
        ? 'the function must be synchronous'
        : EntryMistake<K, Entry, Value, Kinds>
      : K extends 'watches'
        ? 'return rows without a limit in every branch, or an array in every branch: [...rows]'
        : 'return an array: [...rows]'

export type ReadMistakes<K extends Kind, All, Kinds> = {
  readonly [Name in keyof All]: ReadMistake<K, All[Name], NotAny<ResultOfCall<All[Name]>>, Kinds>
}

/** A function with an error in its body returns `any`, which must not cause a second error. */
type NotAny<Value> = [unknown] extends [Value] ? ([Value] extends [object] ? never : Value) : Value
