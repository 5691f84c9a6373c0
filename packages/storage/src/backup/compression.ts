// Recognizes a compressed file by its first bytes, so that an error can say how to read it.

const formats = [
  { name: 'gzip', magicHex: /^1f8b/, command: 'gzip -dc' },
  { name: 'zstd', magicHex: /^28b52ffd/, command: 'zstd -dc' },
  { name: 'xz', magicHex: /^fd377a585a00/, command: 'xz -dc' },
  { name: 'bzip2', magicHex: /^425a683.314159265359/, command: 'bzip2 -dc' },
  { name: 'lz4', magicHex: /^04224d18/, command: 'lz4 -dc' },
  { name: 'zip', magicHex: /^504b0304/, command: 'funzip' },
]

const magicBytesMax = 10

export interface Compression {
  /** The name of the format, such as `gzip`. */
  readonly name: string

  readonly hint: string
}

/** Returns `null` if the file that starts with these bytes is not compressed. */
export function findCompression(firstBytes: Uint8Array): Compression | null {
  const hex = firstBytes.subarray(0, magicBytesMax).toHex()
  const format = formats.find(({ magicHex }) => magicHex.test(hex))
  if (format === undefined) return null

  return { name: format.name, hint: `Pipe it through "${format.command}", and give - as the file` }
}
