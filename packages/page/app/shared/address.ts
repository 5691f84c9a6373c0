// The part of the address after `#` names what the page shows, such as `#/keys/app/size`. Users can share the
// address.

import { computed, signal } from '@preact/signals'

const hash = signal(location.hash)
let timer: ReturnType<typeof setTimeout> | undefined
addEventListener('hashchange', () => {
  clearTimeout(timer)
  hash.value = location.hash
})

/** Names in the address, starting with the tab. An address that ends with a slash has '' as its last name. */
export const route = computed<readonly string[]>(() => hash.value.replace(/^#\/?/, '').split('/').map(decode))

/** Name of the lock, session or key that is shown; '' if none is. */
export const subject = computed(() => route.value.slice(1).join('/'))

/** Returns the address that consists of these names, the tab first. */
export const linkTo = (...names: readonly (string | number)[]): string =>
  `#/${names.map(encodeURIComponent).join('/')}`

/** Returns the address of a lock, session or key. Slashes in its name stay readable. */
export const linkToSubject = (tab: string, name: string): string => linkTo(tab, ...name.split('/'))

/**
 * Returns an address in the page's present tab. `names` select what to show next to the list, such as a job.
 */
export const linkBeside = (...names: readonly (string | number)[]): string =>
  linkTo(route.value[0] ?? '', ...names)

/** Goes to an address of this page. With `replace`, the browser's Back button skips the current address. */
export function show(address: string, replace = false): void {
  clearTimeout(timer)
  hash.value = address
  if (!replace) location.hash = address
  // Browsers refuse to change the address as often as a slider moves.
  else timer = setTimeout(() => history.replaceState(null, '', address), 200)
}

function decode(name: string): string {
  try {
    return decodeURIComponent(name)
  } catch {
    return name
  }
}
