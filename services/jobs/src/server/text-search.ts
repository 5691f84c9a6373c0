/**
 * Returns a function that checks whether its argument contains `text`. Case is ignored. Without `text`,
 * everything matches.
 */
export function containing(text = ''): (searched: string) => boolean {
  const wanted = text.toLowerCase()
  return (searched) => searched.toLowerCase().includes(wanted)
}
