type Holder = Record<string | symbol, unknown>

/**
 * Returns an object that creates each of its functions when it is first looked up, such as `submit`. The
 * functions are ordinary properties afterwards, so a test can replace them with spies.
 *
 * @param create may throw if the name is wrong
 */
export function createByName(create: (name: string) => unknown): object {
  const get = (holder: Holder, name: string | symbol): unknown => {
    // `await` and `JSON.stringify` look up these names on any object.
    if (typeof name === 'symbol' || name === 'then' || name === 'toJSON') return holder[name]
    if (name in holder) return holder[name]
    const created = create(name)
    // Unlike an assignment, this does not throw if the application has frozen the object.
    Reflect.set(holder, name, created)
    return created
  }
  const getOwnPropertyDescriptor = (holder: Holder, name: string | symbol) => {
    get(holder, name)
    return Reflect.getOwnPropertyDescriptor(holder, name)
  }
  return new Proxy<Holder>(Object.create(null), { get, getOwnPropertyDescriptor })
}
