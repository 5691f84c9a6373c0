// Makes a double click or a held key act only once, anywhere on the page.
//
// By the time of the second click, the first has usually taken effect. The second would then repeat a command,
// or land on something that the user has not seen yet: the Resume that replaced Pause, a question, or the
// backdrop of a dialog. A button that is meant to be clicked in quick succession has `data-repeatable`.

import { isSaveShortcut } from '../shared/components.tsx'

const repeatable = '[data-repeatable]'

/** The elements in which Enter starts a new line. */
const multiLineFields = 'textarea, [contenteditable]'

/** The listeners run in the capture phase, so that no component sees the repeated event. */
export function ignoreRepeatedInput(): void {
  let isInDoubleClick = false

  const onMouseDown = ({ detail: clickCount }: MouseEvent): void => {
    isInDoubleClick = clickCount > 1
  }

  const onClick = (click: MouseEvent): void => {
    if (isRepeatedClick(click)) suppress(click)
  }

  const onKeyDown = (press: KeyboardEvent): void => {
    isInDoubleClick = false
    if (isRepeatedAction(press)) suppress(press)
  }

  // A click on the backdrop cancels a dialog with an event that does not count clicks.
  const onCancel = (event: Event): void => {
    if (isInDoubleClick) event.preventDefault()
  }

  addEventListener('mousedown', onMouseDown, { capture: true })
  addEventListener('click', onClick, { capture: true })
  addEventListener('keydown', onKeyDown, { capture: true })
  addEventListener('cancel', onCancel, { capture: true })
}

function isRepeatedClick(click: MouseEvent): boolean {
  return click.detail > 1 && !isWithin(click, `${repeatable}, input, label`)
}

/** Returns whether the key is held down, and would press a button or submit a form again. */
function isRepeatedAction(press: KeyboardEvent): boolean {
  if (!press.repeat) return false
  if (isSaveShortcut(press)) return true
  return press.key === 'Enter' && !isWithin(press, `${repeatable}, ${multiLineFields}`)
}

function isWithin(event: Event, selector: string): boolean {
  // Inside the editor, `event.target` would be the host of its shadow root.
  const [target] = event.composedPath()
  return target instanceof Element && target.closest(selector) !== null
}

function suppress(event: Event): void {
  event.preventDefault()
  event.stopPropagation()
}
