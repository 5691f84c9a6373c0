// Keeps names in a path safe from proxies and browsers. This file imports nothing, because the web page uses
// it, too.
//
// Browsers remove `.` and `..` from a path. nginx also decodes `%2F` and merges slashes, if its `proxy_pass`
// has a path. So the key `a//b` would become `a/b`, and the key `../jobs/backup` would name a job. Both leave
// the query as it is. Therefore every route accepts `-` in place of a name, with the name itself in the
// query: `/keys/-?name=a%2F%2Fb`.

/** Stands in a path for the next parameter `name` of the query. */
export const placeholder = '-'

/** Segments that nobody changes. Names of sessions contain `:`, and often `@`. */
const plainSegment = /^(?!-$|\.+$)([\w.~-]|%3A|%40)+$/

/**
 * Moves the names that could be changed on the way from the path into the query.
 *
 * @param url path and query. Each name in the path must be one segment, as `encodeURIComponent` returns it
 */
export function protectNames(url: string): string {
  const [, root = '', path = '', query = ''] = /^(\/?)([^?]*)\??(.*)$/s.exec(url) ?? []
  const segments = path.split('/')
  const names = segments.filter((segment) => !plainSegment.test(segment))
  if (path === '' || names.length === 0) return url
  const safe = segments.map((segment) => (plainSegment.test(segment) ? segment : placeholder))
  const parameters = [...names.map((name) => `name=${name}`), ...(query === '' ? [] : [query])]
  return `${root}${safe.join('/')}?${parameters.join('&')}`
}
