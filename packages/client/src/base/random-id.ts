/** Random bytes for many ids. Asking the system for each would cost more than the rest of a call. */
const pool = new Uint8Array(4096)
let used = pool.length

const digits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** Returns 128 random bits as 32 hexadecimal digits. Pages without HTTPS have no `crypto.randomUUID`. */
export function randomId(): string {
  if (used === pool.length) crypto.getRandomValues(pool)
  used %= pool.length
  let id = ''
  while (id.length < 32) id += digits[pool[used++] as number]
  return id
}
