// Finds the unit of a number from its name, as in `ttlMs` or `bytesMax`.

/** The parts of a name that can follow its unit, as in `bytesPerClientMax`. */
const qualifiers = /(Per[A-Z][a-z]*|Max|Min|Limit)+$/

/** A word that makes a size count something other than bytes, as in `mbCacheSize` or `maxKBytes`. */
const multiplier = /^([kmgt]i?b?|kilo|mega|giga|tera|kibi|mebi|gibi|tebi)$/i

/**
 * Returns the unit with which a name ends, if we can convert to it. `maxSizeMb` has none, because `50MB`
 * must not become 50,000,000 there.
 */
export function findUnitOfName(name: string): 'ms' | 'bytes' | null {
  const words = name.replace(qualifiers, '').split(/(?=[A-Z])/)
  const lastWord = words.at(-1) ?? ''
  if (lastWord === 'Ms') return 'ms'

  const isSize = /^(bytes|size)$/i.test(lastWord)
  return isSize && !words.some((word) => multiplier.test(word)) ? 'bytes' : null
}
