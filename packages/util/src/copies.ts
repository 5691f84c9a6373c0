/**
 * Lets `instanceof` accept the errors that another copy of the same package has created. A bundler makes such
 * copies, for example one for each route. Subclasses keep the usual rule, unless they call this, too.
 *
 * @param name of the class, which a minifier may rename
 */
export function recognizeCopies(type: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`quorate.${name}`)
  const hasInstance = Function.prototype[Symbol.hasInstance]
  Object.defineProperty(type.prototype, brand, { value: true })
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== type) return hasInstance.call(this, value)
      return typeof value === 'object' && value !== null && brand in value
    },
  })
}
