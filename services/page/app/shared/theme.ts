// The colour scheme, light or dark. The page follows the system preference until the user picks a scheme.

import { computed, effect, signal } from '@preact/signals'

const storageKey = 'quorate-scheme'

const darkModeQuery = matchMedia('(prefers-color-scheme: dark)')
const isSystemDark = signal(darkModeQuery.matches)

darkModeQuery.addEventListener('change', ({ matches }) => {
  isSystemDark.value = matches
})

const systemScheme = (): string => (isSystemDark.value ? 'dark' : 'light')

/** The scheme that the user picked; `null` if they never did. */
const userScheme = signal(localStorage.getItem(storageKey))

export const scheme = computed(() => userScheme.value ?? systemScheme())

effect(() => {
  document.documentElement.style.colorScheme = scheme.value
})

export function switchScheme(): void {
  userScheme.value = scheme.value === 'dark' ? 'light' : 'dark'
  localStorage.setItem(storageKey, userScheme.value)
}
