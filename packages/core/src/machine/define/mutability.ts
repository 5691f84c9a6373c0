// Deeply mutable and deeply read-only forms of a type. immer has equivalent types, but an application's
// declaration files could not refer to them, because pnpm lets a package import only its direct dependencies.

/** Types that `Draft` and `Immutable` leave as they are. */
// biome-ignore lint/complexity/noBannedTypes: any function or class
type Atomic = number | string | boolean | Function | Promise<unknown> | Date | RegExp

/** A value as a reducer sees it: without `readonly`, at any depth. For a whole state, use `DraftState`. */
export type Draft<T> = T extends Atomic
  ? T
  : T extends ReadonlyMap<infer Key, infer Value>
    ? Map<Draft<Key>, Draft<Value>>
    : T extends ReadonlySet<infer Value>
      ? Set<Draft<Value>>
      : T extends readonly (infer Item)[]
        ? Item[] extends T // True for an array, but not for a tuple.
          ? Draft<Item>[]
          : DraftObject<T>
        : T extends object
          ? DraftObject<T>
          : T

/** The `Draft` of an object or a tuple. */
export type DraftObject<T> = { -readonly [Name in keyof T]: Draft<T[Name]> }

/** A value as a reader sees it: `readonly` at any depth. For a whole state, use `ReadonlyState`. */
export type Immutable<T> = T extends Atomic
  ? T
  : T extends ReadonlyMap<infer Key, infer Value>
    ? ReadonlyMap<Immutable<Key>, Immutable<Value>>
    : T extends ReadonlySet<infer Value>
      ? ReadonlySet<Immutable<Value>>
      : T extends object
        ? { readonly [Name in keyof T]: Immutable<T[Name]> }
        : T
