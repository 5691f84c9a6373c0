// Generates names and values that vary as real ones do, in their length, their order and their characters. They
// depend only on an index, so every run uses the same data.

const words = (
  'api billing cache checkout db eu-west feature-flags gateway images ledger mail metrics nginx orders payments ' +
  'queue registry search sessions staging tenants users vault workers zones'
).split(' ')

const notes = ['', 'Zürich', 'see "runbook"\n', 'Überweisung fällig', '東京 データセンター', 'C:\\Temp\\logs']

/** Returns a pseudo-random number below 2^32. */
function scatter(index: number, salt: number): number {
  const mixed = Math.imul(index + 1, 0x9e3779b1) ^ Math.imul(salt + 1, 0x85ebca6b)
  return Math.imul(mixed ^ (mixed >>> 15), 0x2c1b3c6d) >>> 0
}

function pick(choices: readonly string[], index: number, salt: number): string {
  return choices[(scatter(index, salt) >>> 8) % choices.length] as string
}

let prefixCount = 0

/** Returns a new prefix, which sorts somewhere among the names of `sampleName`. */
export function createPrefix(): string {
  prefixCount += 1
  return `${pick(words, prefixCount, 0)}/cell${prefixCount}/`
}

/** Returns a name such as `ledger/eu-west/mail-1c8`. Each index has a different one. */
export function sampleName(index: number): string {
  return `${pick(words, index, 1)}/${pick(words, index, 2)}/${pick(words, index, 3)}-${index.toString(36)}`
}

/** Returns JSON of about 50 to 350 bytes. */
export function sampleValue(index: number): string {
  const hosts = Array.from(
    { length: scatter(index, 4) % 12 },
    (_, host) => `${pick(words, index, host)}.example.org`,
  )
  return JSON.stringify({ port: scatter(index, 5) % 65_536, hosts, note: pick(notes, index, 6) })
}

export function times<Item>(count: number, create: (index: number) => Item): Item[] {
  return Array.from({ length: count }, (_, index) => create(index))
}
