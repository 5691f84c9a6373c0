// A multi-line text field that highlights and validates JSON. It loads CodeMirror on demand, and falls back
// to a plain <textarea> if that fails.

import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { CodeEditor } from './code-editor.ts'
import { applyEdit, withLineFeeds } from './line-ends.ts'

/** Returns an error message if `text` is not valid JSON, and `null` if it is valid or blank. */
export function findJsonProblem(text: string): string | null {
  try {
    if (text.trim() !== '') JSON.parse(text)
    return null
  } catch (error) {
    return `This is not valid JSON: ${(error as Error).message}`
  }
}

interface ValueFieldProps {
  readonly label: string
  readonly value: string
  readonly isJson: boolean
  readonly readOnly?: boolean
  onInput(value: string): void
}

export function ValueField({
  label,
  value,
  isJson,
  readOnly = false,
  onInput,
}: ValueFieldProps): JSX.Element {
  const host = useRef<HTMLDivElement>(null)
  const [editor, setEditor] = useState<CodeEditor | 'loading' | 'unavailable'>('loading')

  // The editor is opened only once, so its callback has to read the current props from a ref.
  const latest = useRef({ value, onInput })
  latest.current = { value, onInput }

  const handleEdit = (content: string): void => {
    // Record the value right away, because another edit may arrive before the next render.
    latest.current.value = applyEdit(latest.current.value, content)
    latest.current.onInput(latest.current.value)
  }

  useEffect(() => {
    let opened: CodeEditor | undefined
    import('./code-editor.ts').then(
      ({ openEditor }) => {
        if (host.current === null) return

        opened = openEditor(host.current, label, handleEdit)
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
            onInput={({ currentTarget }) => handleEdit(currentTarget.value)}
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
