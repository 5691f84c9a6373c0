// A field for text of several lines. It colours and checks JSON.

import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { CodeEditor } from './code-editor.ts'
import { applyEdit, withLineFeeds } from './line-ends.ts'

/** Returns why a string is not JSON; `null` if it is, or if it is empty. */
export function findJsonProblem(text: string): string | null {
  try {
    if (text.trim() !== '') JSON.parse(text)
    return null
  } catch (error) {
    return `This is not valid JSON: ${(error as Error).message}`
  }
}

export function ValueField({
  label,
  value,
  isJson,
  readOnly = false,
  onInput,
}: {
  readonly label: string
  readonly value: string
  readonly isJson: boolean
  readonly readOnly?: boolean
  onInput(value: string): void
}): JSX.Element {
  const host = useRef<HTMLDivElement>(null)
  const [editor, setEditor] = useState<CodeEditor | 'loading' | 'unavailable'>('loading')
  const latest = useRef({ value, onInput })
  latest.current = { value, onInput }
  const edit = (shown: string): void => {
    // The next edit can come before the next rendering.
    latest.current.value = applyEdit(latest.current.value, shown)
    latest.current.onInput(latest.current.value)
  }
  useEffect(() => {
    let opened: CodeEditor | undefined
    import('./code-editor.ts').then(
      ({ openEditor }) => {
        if (host.current === null) return
        opened = openEditor(host.current, label, edit)
        setEditor(opened)
      },
      // The node that served the page may have died since.
      () => setEditor('unavailable'),
    )
    return () => opened?.close()
  }, [])
  const text = withLineFeeds(value)
  useLayoutEffect(() => {
    if (typeof editor === 'object') editor.update({ text, isJson, readOnly })
  }, [editor, text, isJson, readOnly])
  const problem = isJson ? findJsonProblem(value) : null
  return (
    <div class="value-field">
      {editor === 'unavailable' ? (
        <>
          <textarea
            aria-label={label}
            spellcheck={false}
            rows={8}
            value={text}
            readOnly={readOnly}
            onInput={({ currentTarget }) => edit(currentTarget.value)}
          />
          <p class="hint">The editor could not be loaded, so this is a plain text field.</p>
        </>
      ) : (
        <div ref={host} class="code" />
      )}
      {problem !== null && <p class="warning">{problem}</p>}
    </div>
  )
}
