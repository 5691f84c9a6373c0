/** Returns a case-insensitive test for whether a string contains `query`. An empty query always matches. */
export function createTextMatcher(query = ''): (text: string) => boolean {
  const lowerCaseQuery = query.toLowerCase()
  return (text) => text.toLowerCase().includes(lowerCaseQuery)
}
