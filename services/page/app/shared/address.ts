// Hash-based routing. An address such as `#/keys/app/size` identifies what the page shows, so that users can
// share it. Its first segment selects the tab, and the remaining segments select something within that tab.

import { computed, signal } from '@preact/signals'

type Segment = string | number

/** Replacing the address is debounced, because browsers do not allow it as often as a slider moves. */
const replaceDelayMs = 200

const hash = signal(location.hash)
let replaceTimer: ReturnType<typeof setTimeout> | undefined

addEventListener('hashchange', () => {
  clearTimeout(replaceTimer)
  hash.value = location.hash
})

/** The decoded segments of the current address. A trailing slash yields an empty last segment. */
export const route = computed<readonly string[]>(() => {
  const path = hash.value.replace(/^#\/?/, '')
  return path.split('/').map(decode)
})

/** Name of the selected lock, session or key; empty if nothing is selected. */
export const subject = computed(() => route.value.slice(1).join('/'))

/** Builds an address from its segments, starting with the tab. */
export function linkTo(...segments: readonly Segment[]): string {
  return `#/${segments.map(encodeURIComponent).join('/')}`
}

/** Builds the address of a lock, session or key, leaving the slashes in its name readable. */
export function linkToSubject(tab: string, name: string): string {
  return linkTo(tab, ...name.split('/'))
}

/** Builds an address in the current tab. The segments select what appears next to the list, such as a job. */
export function linkInTab(...segments: readonly Segment[]): string {
  return linkTo(route.value[0] ?? '', ...segments)
}

/** Goes to an address on this page. With `replace`, the browser's Back button skips the current address. */
export function navigate(address: string, { replace = false } = {}): void {
  clearTimeout(replaceTimer)
  hash.value = address

  if (replace) {
    replaceTimer = setTimeout(() => history.replaceState(null, '', address), replaceDelayMs)
  } else {
    location.hash = address
  }
}

/** Decodes a segment, or returns it unchanged if its percent-encoding is malformed. */
function decode(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    return segment
  }
}
