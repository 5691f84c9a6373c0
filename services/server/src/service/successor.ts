// Compile-time checks for a version of a service that succeeds a `previous` one. They answer two questions: do the
// entries that it reuses still fit its machine, and can the clients of the previous version still call it?
//
// The compiler sees only types, and only one version back. `@quorate/core`'s compiler-messages.ts explains how the
// results become one error.

import type { ServiceTypes, TypedService } from '@quorate/client'
import type { Immutable, StateOf } from '@quorate/core'
import type { Concat, Listed } from '@quorate/core/internal'
import type { Kind, MachineShape } from './operation.ts'

/** The types of a definition, as far as the compiler has inferred them. */
interface Version extends Record<Kind, unknown> {
  readonly machine: unknown
  readonly setup: unknown
  readonly previous: unknown
  readonly breaks: string

  /** The types that clients see. They lack the entries that the compiler has not inferred yet. */
  readonly types: ServiceTypes
}

/** A value of the option `breaks`, such as `watches.flags`. */
export type Breakable = `${Kind | 'rejectionData'}.${string}` | 'events'

/** One sentence for each kind of mistake, which lists all entries that have it. */
export type VersionMistakes<V extends Version> =
  unknown extends StateOf<V['machine']>
    ? []
    : [
        `Written for another type of state, so rewrite them or use withoutFields: ${Concat<
          [
            Listed<'queries', StaleFunctions<V['queries'], V['machine']>>,
            Listed<'watches', StaleFunctions<V['watches'], V['machine']>>,
          ]
        >}`,
        `Written for another machine, so rewrite them: ${Concat<
          [
            StaleSetup<V['setup'], V['machine']>,
            Listed<'commands', StaleObjects<V['commands'], V['machine']>>,
            Listed<'queries', StaleObjects<V['queries'], V['machine']>>,
            Listed<'watches', StaleObjects<V['watches'], V['machine']>>,
          ]
        >}`,
        `Would break the clients of the previous version, so keep the old types and give the new ones a new name, or list them in breaks: ${ListBreaks<TypesOf<V['previous']>, V['types'], V['breaks']>}`,
      ]

/** A part need not name its previous service, in which case `defineService` could not compare the two. */
export type CombinationMistakes<Parts, Previous> = [
  Previous extends { readonly parts: infer OldParts }
    ? `Would break the clients of the previous combination, so give each its old service as previous, which names the causes: ${Listed<'parts', BrokenParts<OldParts, Parts>>}`
    : never,
]

type BrokenParts<Old, New> = NamesWhere<{
  [Name in keyof Old & keyof New]: [
    ListBreaks<TypesOf<Old[Name]>, TypesOf<New[Name]>, BreaksOf<New[Name]>>,
  ] extends [never]
    ? false
    : true
}>

type TypesOf<Service> = [Service] extends [{ readonly definition: object } & TypedService<infer Types>]
  ? Types
  : never

type BreaksOf<Service> = Service extends { readonly '~breaks'?: infer Breaks } ? Breaks : never

// Entries that were written for another machine

/** Whether a function that takes `Parameter` cannot be called with `Argument`. */
type Rejects<Parameter, Argument> = [Argument] extends [Parameter] ? false : true

/** The names of the short forms that cannot read the machine's state. */
type StaleFunctions<Entries, M> = NamesWhere<{
  [Name in keyof Entries]: Entries[Name] extends (state: infer State, ...rest: never[]) => unknown
    ? Rejects<State, StateOf<M>>
    : false
}>

/** The names of the long forms, and of the commands with `retry`, that do not fit the machine. */
type StaleObjects<Entries, M> = NamesWhere<{
  [Name in keyof Entries]: Entries[Name] extends {
    readonly kind: Kind
    readonly types?: { readonly machine: (shape: infer Shape) => void }
  }
    ? Rejects<Shape, MachineShape<M>>
    : Entries[Name] extends { readonly retry: { when(state: infer State, ...rest: never[]): unknown } }
      ? Rejects<State, StateOf<M>>
      : false
}>

type StaleSetup<Setup, M> = Setup extends (node: infer Node extends { readonly state: unknown }) => unknown
  ? [StateOf<M>] extends [Node['state']]
    ? never
    : 'setup'
  : never

// Changes that old clients would notice

type ListBreaks<Old extends ServiceTypes, New extends ServiceTypes, Breaks> = [Old] extends [never]
  ? never
  : Concat<
      [
        Exclude<BrokenEvents<Old['event'], New['event']>, Breaks>,
        ListBroken<'rejectionData', BrokenData<Old['rejectionData'], New['rejectionData']>, Breaks>,
        ListBroken<'commands', BrokenCalls<Old['commands'], New['commands']>, Breaks>,
        ListBroken<'queries', BrokenCalls<Old['queries'], New['queries']>, Breaks>,
        ListBroken<'watches', BrokenCalls<Old['watches'], New['watches']>, Breaks>,
      ]
    >

type ListBroken<Option extends string, Names, Breaks> = Listed<
  Option,
  Names extends string ? (`${Option}.${Names}` extends Breaks ? never : Names) : never
>

/** Whether a client that expects a value of the type `Old` can use one of the type `New`. */
type CanUse<Old, New> = [WithoutVoid<Old>] extends [undefined]
  ? true
  : IsAssignable<New, Old> extends true
    ? KeepsFields<Old, New>
    : false

/** Ignores `readonly`, which means nothing to a client. The plain test comes first, since it allows recursive types. */
type IsAssignable<From, To> = [From] extends [To]
  ? true
  : [Immutable<From>] extends [Immutable<To>]
    ? true
    : false

/** The names of the operations that no longer accept their old inputs, or return something else. */
type BrokenCalls<Old, New> = NamesWhere<{
  [Name in keyof Old & keyof New]: [Old[Name], New[Name]] extends [
    (...input: infer OldInput) => infer OldResult,
    (...input: infer NewInput) => infer NewResult,
  ]
    ? [Accepts<FirstOf<NewInput>, FirstOf<OldInput>>, CanUse<OldResult, NewResult>] extends [true, true]
      ? false
      : true
    : false
}>

type FirstOf<Args extends readonly unknown[]> = Args extends readonly [] ? undefined : WithoutVoid<Args[0]>

/** `z.void()` has the type `void`, which is not assignable to `undefined`. */
type WithoutVoid<Input> = Input extends void ? undefined : Input

type Accepts<New, Old> = [Old] extends [New] ? KeepsFields<Old, New> : false

/** Nested fields are compared to this depth, which also stops at a recursive type. */
type DepthMax = 6

/**
 * Whether `New` has every field of `Old`. Assignability allows a field to disappear, but a new schema would reject
 * or drop it in an input, and an old client would take it for unset in a result.
 */
type KeepsFields<Old, New, Depth extends unknown[] = []> = Depth['length'] extends DepthMax
  ? true
  : unknown extends Old | New
    ? true
    : [New] extends [never]
      ? true
      : [FieldsOf<Old>] extends [FieldsOf<New>]
        ? false extends KeepsNestedFields<Old, New, FieldsOf<Old>, [...Depth, unknown]>
          ? false
          : true
        : false

type KeepsNestedFields<Old, New, Name, Depth extends unknown[]> = Name extends unknown
  ? KeepsFields<FieldOf<Old, Name>, FieldOf<New, Name>, Depth>
  : never

/** Makes the items of a collection look like a field. Other built-in objects have no fields. */
type Contents<Value> = Value extends Date | Uint8Array
  ? never
  : Value extends ReadonlyMap<unknown, infer Item> | ReadonlySet<infer Item> | readonly (infer Item)[]
    ? { readonly '~items': Item }
    : Extract<Value, object>

/** Leaves out the fields that cannot have a value. `z.object({})` has the type `Record<string, never>`. */
type FieldsOf<Value, Each = Contents<Value>> = Each extends unknown
  ? keyof { [Name in keyof Each as IsEmpty<Each[Name]> extends true ? never : Name]: true }
  : never

type IsEmpty<Field> = unknown extends Field ? false : [Field] extends [undefined] ? true : false

type FieldOf<Value, Name, Each = Contents<Value>> = Each extends unknown ? Each[Name & keyof Each] : never

/** A service whose events nobody may follow has the event type `never`. */
type BrokenEvents<Old, New> = [Old] extends [never] ? never : CanUse<Old, New> extends true ? never : 'events'

type BrokenData<Old, New> = NamesWhere<{
  [Code in keyof Old & keyof New]: CanUse<Old[Code], New[Code]> extends true ? false : true
}>

type NamesWhere<Flags> = { [Name in keyof Flags]: true extends Flags[Name] ? Name : never }[keyof Flags]
