// Protects the names in a URL path from being rewritten by browsers and proxies.
//
// Browsers resolve `.` and `..` in a path, and nginx also decodes `%2F` and merges slashes if its
// `proxy_pass` has a path. The key `a//b` would thus become `a/b`, and the key `../jobs/backup` would refer
// to a job. Since neither touches the query string, every route accepts `-` in place of a name, with the real
// name in the query: `/keys/-?name=a%2F%2Fb`.
//
// This file has no imports because the web page uses it too.

/** A path segment that stands for the next `name` parameter in the query. */
export const placeholder = '-'

/**
 * Matches segments that are never rewritten, other than the placeholder. The encoded `:` and `@` are allowed
 * because they occur in session names.
 */
const safeSegment = /^(?!-$|\.+$)([\w.~-]|%3A|%40)+$/

/** Captures a URL's leading slash, the rest of its path, and its query. */
const urlParts = /^(\/?)([^?]*)\??(.*)$/s

/**
 * Moves the names that could be rewritten in transit from the path into the query.
 *
 * @param url path and query. Each name in the path must be one segment, as `encodeURIComponent` returns it
 */
export function protectNames(url: string): string {
  const [, leadingSlash = '', path = '', query = ''] = urlParts.exec(url) ?? []
  const segments = path.split('/')
  const unsafeNames = segments.filter((segment) => !safeSegment.test(segment))
  if (path === '' || unsafeNames.length === 0) return url

  const parameters = unsafeNames.map((name) => `name=${name}`)
  if (query !== '') parameters.push(query)

  const safePath = segments.map((segment) => (safeSegment.test(segment) ? segment : placeholder)).join('/')
  return `${leadingSlash}${safePath}?${parameters.join('&')}`
}
