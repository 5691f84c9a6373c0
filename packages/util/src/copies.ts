/**
 * Lets `instanceof` accept the errors that another copy of the same package has created. A bundler makes such
 * copies, for example one for each route. Subclasses keep the usual rule, unless they call this, too.
 *
 * @param name the name of the class. It is passed explicitly because a minifier may rename the class
 */
export function recognizeCopies(type: { readonly prototype: Error }, name: string): void {
  // All copies get the same symbol from the global registry.
  const brand = Symbol.for(`quorate.${name}`)
  Object.defineProperty(type.prototype, brand, { value: true })

  const defaultHasInstance = Function.prototype[Symbol.hasInstance]
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      const isSubclass = this !== type
      if (isSubclass) return defaultHasInstance.call(this, value)

      return typeof value === 'object' && value !== null && brand in value
    },
  })
}
