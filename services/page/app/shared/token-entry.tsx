// The field in which the user enters an access token. It is not a form, so that it can stand inside one.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { signIn } from '../group/group.ts'

export function TokenEntry({ onSignedIn }: { onSignedIn?(): void }): JSX.Element {
  const [text, setText] = useState('')
  const [isChecking, setIsChecking] = useState(false)
  const [problem, setProblem] = useState<string | null>(null)
  const canSubmit = text !== '' && !isChecking

  const submit = async (): Promise<void> => {
    setIsChecking(true)
    const failure = await signIn(text)
    setIsChecking(false)

    setProblem(failure)
    if (failure === null) onSignedIn?.()
  }

  return (
    <div class="token-entry">
      <input
        type="password"
        aria-label="Token"
        autocomplete="off"
        value={text}
        onInput={({ currentTarget }) => {
          setText(currentTarget.value)
          setProblem(null)
        }}
        onKeyDown={(event) => {
          if (event.key !== 'Enter') return

          event.preventDefault()
          if (canSubmit) void submit()
        }}
      />
      <button type="button" class="primary" disabled={!canSubmit} onClick={submit}>
        Continue
      </button>
      {problem !== null && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
    </div>
  )
}
