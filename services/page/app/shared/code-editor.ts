// Wraps CodeMirror. This module is loaded on demand, when value-field.tsx first shows an editor.

import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json, jsonParseLinter } from '@codemirror/lang-json'
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language'
import { linter } from '@codemirror/lint'
import { Annotation, Compartment, EditorState, type Extension, Transaction } from '@codemirror/state'
import { EditorView, keymap, lineNumbers, type ViewUpdate } from '@codemirror/view'
import { tags } from '@lezer/highlight'

interface EditorProps {
  /** The content, with LF line endings only. */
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

/** Ctrl+Enter is left unbound because it submits the surrounding form. */
const keyBindings = [...defaultKeymap.filter(({ key }) => key !== 'Mod-Enter'), ...historyKeymap]

/** Marks a change that came from the page rather than from the user. */
const externalChange = Annotation.define<boolean>()

/**
 * Creates an empty editor inside `host`.
 *
 * @param label the field's name, for screen readers
 * @param onInput receives the whole content after each of the user's edits
 */
export function openEditor(host: HTMLElement, label: string, onInput: (text: string) => void): CodeEditor {
  // In a document, CodeMirror adds a <style>, which the page's Content-Security-Policy forbids. In a shadow
  // root, it uses a constructed style sheet instead.
  const root = host.attachShadow({ mode: 'open' })
  const mode = new Compartment()

  const view = new EditorView({
    root,
    parent: root,
    extensions: [
      theme,
      lineNumbers(),
      history(),
      keymap.of(keyBindings),
      syntaxHighlighting(colours),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': label }),
      EditorView.updateListener.of((update) => {
        if (isUserEdit(update)) onInput(update.state.doc.toString())
      }),
      mode.of([]),
    ],
  })

  let previous: EditorProps | undefined

  return {
    update(props) {
      const { text, isJson, readOnly } = props
      if (isJson !== previous?.isJson || readOnly !== previous.readOnly) {
        const extensions: Extension = [isJson ? jsonSupport : [], EditorState.readOnly.of(readOnly)]
        view.dispatch({ effects: mode.reconfigure(extensions) })
      }

      previous = props
      if (text !== view.state.doc.toString()) replaceContent(view, text)
    },
    close: () => view.destroy(),
  }
}

function isUserEdit({ docChanged, transactions }: ViewUpdate): boolean {
  return docChanged && !transactions.some((transaction) => transaction.annotation(externalChange))
}

/** Replaces the content without reporting it as input or adding it to the undo history. */
function replaceContent(view: EditorView, text: string): void {
  view.dispatch({
    changes: { from: 0, to: view.state.doc.length, insert: text },
    annotations: [externalChange.of(true), Transaction.addToHistory.of(false)],
  })
}
