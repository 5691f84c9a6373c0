// CodeMirror. The page loads this module only when it shows an editor: see value-field.tsx.

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json, jsonParseLinter } from '@codemirror/lang-json'
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language'
import { linter } from '@codemirror/lint'
import { Annotation, Compartment, EditorState, type Extension, Transaction } from '@codemirror/state'
import { EditorView, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'

interface EditorProps {
  /** All line ends are line feeds. */
  readonly text: string
  readonly isJson: boolean
  readonly readOnly: boolean
}

export interface CodeEditor {
  update(props: EditorProps): void
  close(): void
}

const theme = EditorView.theme({
  '&': { maxHeight: '420px', font: '13px / 1.5 var(--mono)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'inherit', lineHeight: 'inherit' },
  '.cm-content': { minHeight: '68px', caretColor: 'var(--text)' },
  '.cm-gutters': { border: '0', backgroundColor: 'var(--raised)', color: 'var(--muted)' },
  '.cm-tooltip': { border: '1px solid var(--line)', backgroundColor: 'var(--panel)' },
})

const colours = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: tags.string, color: 'var(--good)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--line-2)' },
])

const checkJson = jsonParseLinter()
const jsonSupport = [
  json(),
  indentOnInput(),
  bracketMatching(),
  linter((view) => (view.state.doc.length === 0 ? [] : checkJson(view))),
]

/** Marks a change that the user has not typed. */
const external = Annotation.define<boolean>()

/** @param label name of the field, for screen readers */
export function openEditor(host: HTMLElement, label: string, onInput: (text: string) => void): CodeEditor {
  // In a document, CodeMirror adds a <style>, which the page's Content-Security-Policy forbids. In a shadow
  // root, it constructs its style sheet instead.
  const root = host.attachShadow({ mode: 'open' })
  const options = new Compartment()
  const view = new EditorView({
    root,
    parent: root,
    extensions: [
      theme,
      lineNumbers(),
      history(),
      // Ctrl+Enter submits the form.
      keymap.of([...defaultKeymap.filter(({ key }) => key !== 'Mod-Enter'), ...historyKeymap]),
      syntaxHighlighting(colours),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': label }),
      EditorView.updateListener.of(({ docChanged, transactions, state }) => {
        if (docChanged && !transactions.some((each) => each.annotation(external))) {
          onInput(state.doc.toString())
        }
      }),
      options.of([]),
    ],
  })
  let before: EditorProps | undefined
  return {
    update(props) {
      const { text, isJson, readOnly } = props
      if (isJson !== before?.isJson || readOnly !== before.readOnly) {
        const chosen: Extension = [isJson ? jsonSupport : [], EditorState.readOnly.of(readOnly)]
        view.dispatch({ effects: options.reconfigure(chosen) })
      }
      before = props
      if (text === view.state.doc.toString()) return
      view.dispatch({
        changes: { from: 0, to: view.state.doc.length, insert: text },
        annotations: [external.of(true), Transaction.addToHistory.of(false)],
      })
    },
    close: () => view.destroy(),
  }
}
