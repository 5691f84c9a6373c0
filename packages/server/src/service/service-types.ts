// The types that follow from the entries of a definition: those of the client, and the checks of the wiring.

import type { Change } from '@quorate/client'
import type { Caller, Commands, Schema, StateOf } from '@quorate/core'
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

/** No entry has this type, so the compiler's error shows the message. */
interface Mistake<Message extends string> {
  readonly mistake: Message
}

type CheckEntry<Entry, Value, Kinds> = [Exclude<PrefixKindsOf<Entry>, Kinds>] extends [never]
  ? [ResultSchemaOf<Entry>] extends [never]
    ? unknown
    : [Value] extends [Returned<InputOf<ResultSchemaOf<Entry>>>]
      ? unknown
      : Mistake<'the schema result does not accept what the function returns'>
  : Mistake<`prefixKinds lacks ${Exclude<PrefixKindsOf<Entry>, Kinds> & string}`>

export type CheckCommands<M, All, Kinds> = {
  readonly [Name in keyof All]: CheckEntry<
    All[Name],
    Awaited<ResultOfCall<Commands<M>[Name & keyof Commands<M>]>>,
    Kinds
  >
}

type CheckRead<K extends Kind, Entry, Value, Kinds> = [Value] extends [never]
  ? CheckEntry<Entry, Value, Kinds>
  : [K, Value] extends ['watches', Rows<infer Row>]
    ? CheckEntry<Entry, Row, Kinds>
    : [Value] extends [IterableIterator<unknown>]
      ? Mistake<
          K extends 'watches'
            ? 'return rows without a limit, or an array: [...rows]'
            : 'return an array: [...rows]'
        >
      : CheckEntry<Entry, Value, Kinds>

export type CheckReads<K extends Kind, All, Kinds> = {
  readonly [Name in keyof All]: CheckRead<K, All[Name], ResultOfCall<All[Name]>, Kinds>
}
