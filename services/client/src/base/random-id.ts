const idBytes = 16

/**
 * Returns 128 random bits as 32 hexadecimal digits. We cannot use `crypto.randomUUID`, because browsers do
 * not provide it to pages that are served without HTTPS.
 */
export function randomId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(idBytes))
  const hexPairs = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))
  return hexPairs.join('')
}
