/** The proxy's target, which holds the functions that were created so far. */
type Cache = Record<string | symbol, unknown>

/**
 * Returns an object that creates each of its functions when it is first looked up, such as `submit`. The
 * functions are ordinary properties afterwards, so a test can replace them with spies.
 *
 * @param create may throw if the name is wrong
 */
export function createByName(create: (name: string) => unknown): object {
  const getOrCreate = (cache: Cache, name: string | symbol): unknown => {
    // `await` and `JSON.stringify` look up these names on any object.
    if (typeof name === 'symbol' || name === 'then' || name === 'toJSON') return cache[name]
    if (name in cache) return cache[name]

    const created = create(name)
    // Unlike an assignment, this does not throw if the application has frozen the object.
    Reflect.set(cache, name, created)
    return created
  }

  // Spy libraries read a function's descriptor before they replace it.
  const getOwnPropertyDescriptor = (cache: Cache, name: string | symbol) => {
    getOrCreate(cache, name)
    return Reflect.getOwnPropertyDescriptor(cache, name)
  }

  return new Proxy<Cache>(Object.create(null), { get: getOrCreate, getOwnPropertyDescriptor })
}
