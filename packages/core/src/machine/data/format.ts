// The binary format of application values: the inputs and results of commands, and the states in snapshots.
//
// The first byte of a value is its kind. In a scalar, the kind is followed by the content. In a container, it
// is followed by a count and then by the items, and the kind and the count together are called the head.
//
// Quorate has its own format because equal states must have equal bytes on every replica, whichever library
// versions it runs. The format also preserves what JSON loses: Map and Set, -0, undefined, unpaired
// surrogates and the order of keys.

/** The lowest kind in `tag`. Any lower byte stands for itself, as an integer from 0 to 127. */
export const firstTag = 0x80

/** The lowest kind of a container. All lower kinds are scalars. */
export const firstContainer = 0x8b

/** The kinds, and what follows each of them. Lengths and counts are unsigned LEB128 integers. */
export const tag = {
  undefined: 0x80,
  null: 0x81,
  false: 0x82,
  true: 0x83,

  /** 4 bytes, little-endian. */
  int32: 0x84,

  /** 8 bytes, little-endian. For all numbers that are not 32-bit integers. */
  float64: 0x85,

  /** Length in bytes, then UTF-8. */
  string: 0x86,

  /** Length in bytes, then UTF-16, little-endian. For strings with unpaired surrogates. */
  utf16: 0x87,

  /** An encoded string: hexadecimal digits, after a `-` if the number is negative. */
  bigint: 0x88,

  /** Length, then the bytes. */
  bytes: 0x89,

  /** Milliseconds since 1970, as a little-endian float64. */
  date: 0x8a,

  /** Count, then the items. */
  array: 0x8b,

  /** Count, then alternating keys (strings) and values. */
  object: 0x8c,

  /** Count, then alternating keys and values. */
  map: 0x8d,

  /** Count, then the items. */
  set: 0x8e,

  /** Like `object`, for objects without a prototype. */
  bare: 0x8f,

  /**
   * A `Table`, which occurs only in snapshots. Four encoded numbers: the count, the two halves of the
   * table's hash, and its estimated memory. Then alternating keys and values, sorted by key.
   */
  table: 0x90,
} as const

/** Maximum nesting depth of a value. A value that exceeds it probably contains itself. */
export const depthMax = 500

/** Maximum nesting depth of a snapshot, which wraps the state and the commands' results in further levels. */
export const snapshotDepthMax: number = 2 * depthMax
