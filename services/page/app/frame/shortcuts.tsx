// The keyboard shortcuts that work in all tabs, and the help that lists them.

import type { JSX } from 'preact'
import { Dialog } from '../shared/components.tsx'

const shortcuts = [
  { key: '1 … 9', meaning: 'Show a tab' },
  { key: '/', meaning: 'Search' },
  { key: '↑ ↓', meaning: 'Select in a list' },
  { key: '← →', meaning: 'Close and open a branch of a tree' },
  { key: 'Esc', meaning: 'Back to the list' },
  { key: 'n', meaning: 'New job' },
  { key: 'p', meaning: 'Pause the log, and resume it' },
  { key: 'Ctrl+S', meaning: 'Save a key or a job, or submit a command' },
  { key: '?', meaning: 'Show this help' },
] as const

/** The elements that use characters themselves, so that a key in them is not a shortcut. */
const textFields =
  'input:not([type=range], [type=checkbox], [type=radio]), textarea, select, [contenteditable]'

export function Help({ onClose }: { onClose(): void }): JSX.Element {
  return (
    <Dialog title="Keyboard" onClose={onClose}>
      <dl class="shortcuts">
        {shortcuts.flatMap(({ key, meaning }) => [
          <dt key={key}>
            <kbd>{key}</kbd>
          </dt>,
          <dd key={meaning}>{meaning}</dd>,
        ])}
      </dl>
      <footer>
        <button type="button" onClick={onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  )
}

/** @param tabAddresses the addresses that the digits show, starting with 1 */
export function handleShortcut(
  event: KeyboardEvent,
  tabAddresses: readonly string[],
  openHelp: () => void,
): void {
  const { key, repeat, ctrlKey, metaKey, altKey } = event
  if (ctrlKey || metaKey || altKey || document.querySelector('dialog[open]') !== null) return

  // Inside the editor, `event.target` would be the host of its shadow root.
  const target = event.composedPath()[0] as HTMLElement
  if (target.matches(textFields)) {
    if (key === 'Escape') target.blur()
    return
  }
  if (key === 'Escape') document.querySelector<HTMLElement>('.back')?.click()

  const tabAddress = tabAddresses[Number(key) - 1]
  if (tabAddress !== undefined) {
    location.hash = tabAddress
  } else if (key === '?') {
    openHelp()
  } else if (key === '/') {
    document.querySelector<HTMLElement>('input[type=search]')?.focus()
    event.preventDefault()
  } else if (!repeat) {
    // Tabs declare their own shortcuts by putting `data-key` on a button.
    document.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`)?.click()
  }
}
