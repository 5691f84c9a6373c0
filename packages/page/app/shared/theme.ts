// Light or dark colours. The page follows the setting of the system until the user chooses.

import { computed, effect, signal } from '@preact/signals'

const name = 'quorate-scheme'
const system = matchMedia('(prefers-color-scheme: dark)')
const isSystemDark = signal(system.matches)
system.addEventListener('change', ({ matches }) => {
  isSystemDark.value = matches
})

const chosen = signal(localStorage.getItem(name))
export const scheme = computed(() => chosen.value ?? (isSystemDark.value ? 'dark' : 'light'))

effect(() => {
  document.documentElement.style.colorScheme = scheme.value
})

export function switchScheme(): void {
  chosen.value = scheme.value === 'dark' ? 'light' : 'dark'
  localStorage.setItem(name, chosen.value)
}
