// Finds what a problem or an event is about, so that the page can link to it.

import type { GroupEvent, Problem } from '@quorate/client'

export interface Subject {
  readonly title: string
  /** The names in its address. */
  readonly names: readonly string[]
}

/** The kinds of names that have a tab. */
const nouns = new Map(Object.entries({ jobs: 'Job', locks: 'Lock', keys: 'Key', settings: 'Setting' }))

function toSubjects(kind: string, name: unknown): Subject[] {
  const noun = nouns.get(kind)
  return noun === undefined || typeof name !== 'string'
    ? []
    : [{ title: `${noun} ${name}`, names: [kind, name] }]
}

const toNodes = (node: unknown): Subject[] =>
  typeof node === 'number' ? [{ title: `Node ${node}`, names: ['overview', `${node}`] }] : []

const allNodes: Subject = { title: 'Nodes', names: ['overview', 'nodes'] }

/** For problems that name no subject, by their code. Both problems of a quota have the same entry. */
const byCode = new Map<string, readonly Subject[]>(
  Object.entries({
    'store-full': [{ title: 'Keys', names: ['keys'] }, ...toSubjects('settings', 'store.bytesMax')],
    'memory-full': toSubjects('settings', 'limits.stateBytesMax'),
    'idempotency-full': toSubjects('settings', 'limits.stateBytesMax'),
    'timers-late': [allNodes],
    'timers-postponed': [{ title: 'State', names: ['state'] }],
    'share-full': toSubjects('settings', 'store.bytesPerClientMax'),
    'locks-full': [{ title: 'Locks', names: ['locks'] }, ...toSubjects('settings', 'locks.bytesMax')],
    restored: [{ title: 'Jobs', names: ['jobs'] }],
    drained: [allNodes],
    'fixed-voters': [allNodes],
    'no-fencing': [allNodes],
    'no-tolerance': [allNodes],
    'node-lists': [allNodes],
    'qdevice-disabled': [allNodes],
    'ring-stalled': [allNodes],
    'ring-unstable': [allNodes],
  }),
)

export const findProblemSubjects = ({
  code,
  node,
  subject,
}: Pick<Problem, 'code' | 'node' | 'subject'>): Subject[] => [
  ...toSubjects(subject?.kind ?? '', subject?.name),
  ...(byCode.get(`${code}`.replace('-nearly-', '-')) ?? []),
  ...toNodes(node),
]

/**
 * Reads the facts `job`, `run`, `lock` and `node` in events of any kind, so a user's events get links, too.
 *
 * @param reporter the node that has recorded the event
 */
export function findEventSubjects(
  { kind, facts }: Pick<GroupEvent, 'kind' | 'facts'>,
  reporter: number,
): Subject[] {
  if (kind === 'problem') return findProblemSubjects(facts as Pick<Problem, 'code' | 'node' | 'subject'>)
  const { job, run, lock, name, node, coordinator, donor } = facts
  const named = [
    ...(typeof job === 'string' && typeof run === 'number'
      ? [{ title: `Run ${run}`, names: ['jobs', job, `${run}`] }]
      : []),
    ...toSubjects('jobs', job),
    ...toSubjects('locks', lock),
    ...(kind === 'settings' ? toSubjects(kind, name) : []),
    ...[node, coordinator, donor].flatMap(toNodes),
  ]
  if (named.length > 0) return named
  return ['ring', 'voters', 'node-list', 'migration'].includes(kind) ? [allNodes] : toNodes(reporter)
}

/** The nodes word their hints for the CLI. These are the commands whose work the page can do. */
export const shellHints: readonly (readonly [shell: RegExp, page: string])[] = [
  [/output with "quorate job logs"/, 'output'],
  [/with "quorate job history"/, 'in its history'],
  [/Run "\S+ node resume NODE"/, 'Resume a node'],
  [/until "\S+ node resume"/, 'until it is resumed'],
]

export const rewordHints = (message: string): string =>
  shellHints.reduce((text, [shell, page]) => text.replace(shell, page), message)
