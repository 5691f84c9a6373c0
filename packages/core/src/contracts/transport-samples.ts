// Test messages for the transport contract. Each starts with a readable label, which identifies it in failure
// reports, and is padded with pseudo-random bytes, because uniform padding would hide some kinds of damage.

/** Creates `count` distinct messages, each at least `bytesMin` long. */
export function createMessages(label: string, count: number, bytesMin = 0): Uint8Array[] {
  return Array.from({ length: count }, (_, index) => createMessage(`${label} ${index}`, bytesMin))
}

export function createMessage(label: string, bytesMin = 0): Uint8Array {
  const header = Buffer.from(`${label}\n`)
  const message = pseudoRandomBytes(Math.max(bytesMin, header.length), header.length)
  message.set(header)
  return message
}

/** Uses the linear congruential generator that the C standard gives as an example for `rand`. */
function pseudoRandomBytes(length: number, seed: number): Uint8Array {
  const bytes = new Uint8Array(length)
  let state = seed

  for (let index = 0; index < length; index++) {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff
    bytes[index] = state >>> 16
  }
  return bytes
}
