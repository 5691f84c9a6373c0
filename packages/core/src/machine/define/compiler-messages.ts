// Types that make the compiler report all mistakes in a definition as one short error, in our own words.
//
// A mistake is a string literal type, or `never` if all is well. `defineMachine` and `defineService` join their
// mistakes into the type of their `this` parameter. The compiler checks `this` before the argument and stops at
// its first error, so it prints our message, and none of its own comparisons of two large types.
//
// The compiler checks a call twice. The first pass skips every function whose parameters have no annotations,
// and infers `unknown` for an object that contains one. An error in that pass is final, and even a call that
// fails in the second pass gets the result type of the first. `Observed` shows what the first pass does know.

/** The type of `this` for a function that must not be called if there are mistakes. */
export type Unless<Mistakes extends readonly string[], Message = Concat<Mistakes, '. '>> = [Message] extends [
  never,
]
  ? unknown
  : Message

/**
 * Infers the types of those entries of an object that the current pass has not skipped. It demands nothing: the
 * condition is always false, but the compiler infers from both branches.
 */
export type Observed<Entries> = [Entries | 0] extends [never]
  ? { readonly [Name in keyof Entries]: Entries[Name] }
  : unknown

/** Like `Observed`, for the names of all entries. */
export type ObservedNames<Names extends string> = [Names | 0] extends [never]
  ? { readonly [Name in Names]: unknown }
  : unknown

/** Returns `Inferred`, or else what `Observed` has seen of it. */
export type OrObserved<Inferred, Entries> = unknown extends Inferred ? Entries : Inferred

/**
 * Returns `Inferred`, or else gives each name the type `Placeholder`. A failed definition thus keeps its names,
 * and the code that uses them causes no further errors.
 */
export type OrPlaceholders<Inferred, Names extends string, Placeholder> = unknown extends Inferred
  ? [Names] extends [never]
    ? Inferred
    : Record<Names, Placeholder>
  : Inferred

// biome-ignore lint/suspicious/noExplicitAny: only `any` is compatible with every use of a failed definition.
export type Anything = any

/** Lists entries of an option, as in `timers { expire, remind }`. It is `never` if there are none. */
export type Listed<Option extends string, Names> = [Names] extends [never]
  ? never
  : `${Option} { ${Join<Names>} }`

/** Joins the strings of a tuple, and skips each `never`. It is `never` if nothing is left. */
export type Concat<
  Parts extends readonly string[],
  Separator extends string = ', ',
  Joined extends string = never,
> = Parts extends readonly [infer First extends string, ...infer Rest extends readonly string[]]
  ? Concat<Rest, Separator, Append<Joined, Separator, First>>
  : Joined

type Append<Joined extends string, Separator extends string, Part extends string> = [Part] extends [never]
  ? Joined
  : [Joined] extends [never]
    ? Part
    : `${Joined}${Separator}${Part}`

/** Joins the members of a union of strings with commas. It is `never` for an empty union. */
export type Join<Names, Joined extends string = never, Last = LastOf<Names>> = [Names] extends [never]
  ? Joined
  : Join<Exclude<Names, Last>, Append<Last & string, ', ', Joined>>

/** Picks one member of a union. It turns the union into overloads, from which inference takes the last. */
type LastOf<Union> = (Union extends unknown ? (overload: () => Union) => void : never) extends (
  overloads: infer Overloads,
) => void
  ? Overloads extends () => infer Last
    ? Last
    : never
  : never
