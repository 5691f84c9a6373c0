// Reads an access token from text that the user pasted, or that the browser stored.

/** A token as the client accepts it. People often copy the `Bearer` of an HTTP header along with it. */
const tokenPattern = /^(?:Bearer\s+)?([!-~]{1,16000})$/i

/** Returns the token, or `null` if the text cannot be one. */
export function parseToken(text: string | null | undefined): string | null {
  return tokenPattern.exec(text?.trim() ?? '')?.[1] ?? null
}
