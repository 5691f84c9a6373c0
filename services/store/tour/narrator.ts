// The events of the tour, and how they are printed: as text for people, or as one JSON object per line for programs.

import type { KeyPage } from '@quorate/client'

/** An HTTP request to a node, with its answer. */
export interface Exchange {
  readonly event: 'request'
  readonly node: number
  readonly method: string
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly value: string | null
  readonly status: number
  readonly body: Body
}

/** Fields that an answer of the store may have. */
export interface Body {
  readonly version?: number
  readonly value?: string
  readonly result?: KeyPage
  readonly error?: { readonly code: string; readonly message: string }
}

type TourEvent =
  /** Where the nodes run. */
  | { readonly event: 'stage'; readonly stage: keyof typeof places }
  | { readonly event: 'chapter'; readonly title: string }
  | { readonly event: 'note'; readonly text: string }
  /** An event of a node's timeline. */
  | { readonly event: 'timeline'; readonly node: number; readonly kind: string; readonly message: string }
  | { readonly event: 'change'; readonly node: number; readonly change: string; readonly data: object }
  | {
      readonly event: 'end'
      readonly revision: number
      /** Digests of the contents of each node. They are equal if the contents are. */
      readonly digests: readonly string[]
    }
  | {
      readonly event: 'serving'
      readonly urls: readonly string[]
      /** Commands for a shell. */
      readonly examples: readonly string[]
    }
  | Exchange

export type Tell = (event: TourEvent) => void

export const tellJson: Tell = (event) => console.log(JSON.stringify(event))

export const tellText: Tell = (event) => console.log(text(event))

function text(event: TourEvent): string {
  switch (event.event) {
    case 'stage':
      return `Three nodes, ${places[event.stage]}.`
    case 'chapter':
      return `\n${event.title}`
    case 'note':
      return `  ${event.text}`
    case 'timeline':
      return `  node ${event.node}  ${event.kind}: ${event.message}`
    case 'change':
      return `  node ${event.node}  watch: ${event.change} ${JSON.stringify(event.data)}`
    case 'request':
      return exchangeText(event)
    case 'end':
      return endText(event)
    case 'serving':
      return `\nThe nodes run until Ctrl-C. Try these commands in another terminal:\n\n  ${event.examples.join('\n  ')}`
  }
}

const places = {
  memory: 'in this process, on the in-memory network',
  corosync: 'each with its own Corosync daemon and process',
} as const

function exchangeText({ node, method, path, headers, value, status, body }: Exchange): string {
  const conditions = Object.entries(headers).map(([name, content]) => `  (${name}: ${content})`)
  const request = `${method} ${path}${value === null ? '' : ` ${value}`}${conditions.join('')}`
  return `  node ${node}  ${request}\n          ${status} ${answerText(body)}`
}

function answerText({ error, ...body }: Body): string {
  return error === undefined ? JSON.stringify(body) : `${error.code}: ${error.message}`
}

function endText({ revision, digests }: Extract<TourEvent, { readonly event: 'end' }>): string {
  const states = digests.map((digest, place) => `  node ${place + 1}  ${digest}`)
  const agree = new Set(digests).size === 1
  const verdict = agree
    ? `All three have revision ${revision}.`
    : 'They DIFFER. This is a bug: please report it.'
  return `\nEach node's digest of all keys and values:\n${states.join('\n')}\n  ${verdict}`
}
