// Generates the reference of error codes. It searches the source text, because the types and comments that
// define the codes do not exist at run time.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { clientMeanings, outageMeanings, responseMeanings } from './error-meanings.ts'
import { formatTable } from './markdown.ts'

const defaultRejectionStatus = '409'

export function describeErrors(): string {
  return `# Error codes

Applications should look at the \`code\` of an error. Its message is for people, and says what to do. If a command fails, its
\`outcome\` says whether you can [safely submit it again](../framework/replicas.md#handle-failures).

## HTTP responses

The body of an error is \`{ "error": { "code", "message", … } }\`. If the message contains something that matters only in HTTP,
such as a header to send or a field's place in the request, \`shortMessage\` has the message without it.

- **503** means that this request was not applied, and never will be. Ask another node.
- **504** means that it may have been applied, or may be applied later. Send it again with the same
  [\`Idempotency-Key\`](http.md#exactly-once).
- Both can also have a code of the [replica](#replicas), in lower case with hyphens: \`DeadlineExceeded\` becomes \`deadline-exceeded\`.
- The rejections of your machine have the status 409.

${formatResponses()}

### Outages

These codes say why a node cannot commit. \`/healthz\` sends them with the status 503.
[Incidents](../operate/incidents.md) says what to do.

${formatOutages()}

### Locks

${formatRejections('locks')}

### Store

${formatRejections('store')}

### Jobs

${formatRejections('jobs')}

## Clients

[The clients](../services/clients.md#errors) throw a \`ServiceError\`. It has the code of the response, or one of these:

${formatClientErrors()}

## Replicas

\`@quorate/core\` and \`@quorate/storage\` throw a \`QuorateError\`. Other pages say what to do at errors of [the
disk](../operate/incidents.md#a-disk-fails-or-the-data-directory-does-not-open) and of [Corosync](bindings.md#errors).

${formatReplicaErrors()}`
}

function formatResponses(): string {
  const pattern = /(?:new (?:RequestError|ServiceBug)\(\s*|status: )(\d{3}),\s*(?:code: )?'([\w-]+)'/g
  const sources = readSources('services') + readSources('packages/monitor/src')
  const found = [...sources.matchAll(pattern)]
  const listStatuses = (code: string): string =>
    [...new Set(found.filter((match) => match[2] === code).map(([, status]) => status))].sort().join(', ')

  const codes = found.map(([, , code = '']) => code)
  const rows = checkAndSortMeanings(codes, responseMeanings).map(([code, text]) => [
    `\`${code}\``,
    listStatuses(code),
    text,
  ])

  return formatTable(['code', 'status', 'meaning'], rows)
}

/** Returns the members of a union type in core. It ends at the first line that is not indented. */
function readUnion(name: string, folder = 'packages/core/src'): string {
  return extract(readSources(folder), new RegExp(`type ${name} =(.*?)\\n\\S`, 's'))
}

function formatOutages(): string {
  const sources =
    readUnion('Obstacle', 'packages/core/src/protocol') +
    readFileSync(join(root, 'packages/core/src/replica/health/outage.ts'), 'utf8')

  const codes = [...sources.matchAll(/(?:reason|code): '([\w-]+)'/g)].map(([, code = '']) => code)
  return formatMeanings(checkAndSortMeanings(codes, outageMeanings))
}

function formatRejections(service: string): string {
  const text = readSources(`services/${service}/src`)
  const statuses = extract(text, /statuses(?::|.*? =) \{(.*?)\}/s)
  const rejections = readComments(extract(text, /const rejections = \[(.*?)\] as const/s))

  const rows = rejections.map(([code, meaning]) => {
    const status = new RegExp(`[ ']${code}'?: (\\d+)`).exec(statuses)?.[1] ?? defaultRejectionStatus
    return [`\`${code}\``, status, meaning]
  })
  return formatTable(['code', 'status', 'meaning'], rows)
}

function formatClientErrors(): string {
  const found = readSources('services/client/src').matchAll(/new ServiceError\(\s*'([\w-]+)'/g)
  const codes = [...found].map(([, code = '']) => code)
  return formatMeanings(checkAndSortMeanings(codes, clientMeanings))
}

function formatReplicaErrors(): string {
  return formatMeanings(readComments(readUnion('QuorateErrorCode')))
}

type Meaning = readonly [code: string, meaning: string]

const formatMeanings = (meanings: readonly Meaning[]): string =>
  formatTable(
    ['code', 'meaning'],
    meanings.map(([code, meaning]) => [`\`${code}\``, meaning]),
  )

/** Returns the text of all product code below a folder. */
const readSources = (folder: string): string =>
  pathsBelow(folder, '.ts')
    .filter((path) => !/\.test(-support)?\.ts$/.test(path))
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n')

function extract(text: string, pattern: RegExp): string {
  const part = pattern.exec(text)?.[1]
  if (part === undefined) throw new Error(`No source matches ${pattern}. Adapt scripts/docs/errors.ts.`)
  return part
}

/** Returns the strings of an array or a union, each with its doc comment. */
function readComments(list: string): Meaning[] {
  return [...list.matchAll(/(?:\/\*\*(.*?)\*\/)?[\s|]*'([\w-]+)'/gs)].map(([, comment, code = '']) => {
    if (comment === undefined) throw new Error(`The error code '${code}' needs a doc comment.`)
    return [code, comment.replaceAll(/\s*\n\s*\*?\s*/g, ' ').trim()]
  })
}

/** Returns the meanings, after checking that they cover exactly these codes. */
function checkAndSortMeanings(
  codes: readonly string[],
  meanings: Readonly<Record<string, string>>,
): Meaning[] {
  const file = 'scripts/docs/error-meanings.ts'

  for (const code of codes) {
    if (!(code in meanings)) throw new Error(`Add the error code '${code}' to ${file}.`)
  }
  for (const code in meanings) {
    if (!codes.includes(code)) {
      throw new Error(`Nothing uses the error code '${code}'. Remove it from ${file}.`)
    }
  }

  return Object.entries(meanings).sort(([a], [b]) => (a < b ? -1 : 1))
}
