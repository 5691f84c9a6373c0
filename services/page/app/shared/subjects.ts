// Finds the subjects of a problem or an event, such as the node, job or setting that it concerns, so that the
// page can link to them.

import type { GroupEvent, Problem } from '@quorate/client'

export interface Subject {
  readonly title: string

  /** The segments of the subject's address. */
  readonly segments: readonly string[]
}

type ProblemFacts = Pick<Problem, 'code' | 'node' | 'subject'>

/** The noun for each kind of subject that has its own tab. */
const nouns = new Map(Object.entries({ jobs: 'Job', locks: 'Lock', keys: 'Key', settings: 'Setting' }))

/** Returns the named subject, or an empty list if the page cannot link to it. */
function toSubjects(kind: string, name: unknown): Subject[] {
  const noun = nouns.get(kind)
  if (noun === undefined || typeof name !== 'string') return []
  return [{ title: `${noun} ${name}`, segments: [kind, name] }]
}

function toNodeSubjects(node: unknown): Subject[] {
  if (typeof node !== 'number') return []
  return [{ title: `Node ${node}`, segments: ['overview', `${node}`] }]
}

function toRunSubjects(job: unknown, run: unknown): Subject[] {
  if (typeof job !== 'string' || typeof run !== 'number') return []
  return [{ title: `Run ${run}`, segments: ['jobs', job, `${run}`] }]
}

const groupWideEventKinds = ['ring', 'voters', 'node-list', 'migration']

const allNodes: Subject = { title: 'Nodes', segments: ['overview', 'nodes'] }

/** Fixed subjects for the problems that do not name one. */
const subjectsByCode = new Map<string, readonly Subject[]>(
  Object.entries({
    'store-full': [{ title: 'Keys', segments: ['keys'] }, ...toSubjects('settings', 'store.bytesMax')],
    'memory-full': toSubjects('settings', 'limits.stateBytesMax'),
    'idempotency-full': toSubjects('settings', 'limits.stateBytesMax'),
    'timers-late': [allNodes],
    'timers-postponed': [{ title: 'State', segments: ['state'] }],
    'effects-unhandled': [{ title: 'State', segments: ['state'] }],
    'share-full': toSubjects('settings', 'store.bytesPerClientMax'),
    'locks-full': [{ title: 'Locks', segments: ['locks'] }, ...toSubjects('settings', 'locks.bytesMax')],
    restored: [{ title: 'Jobs', segments: ['jobs'] }],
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

export function findProblemSubjects({ code, node, subject }: ProblemFacts): Subject[] {
  const namedSubjects = toSubjects(subject?.kind ?? '', subject?.name)

  // A quota's two problems, such as `store-nearly-full` and `store-full`, share one entry.
  const baseCode = `${code}`.replace('-nearly-', '-')
  const fixedSubjects = subjectsByCode.get(baseCode) ?? []

  return [...namedSubjects, ...fixedSubjects, ...toNodeSubjects(node)]
}

/**
 * Returns an event's subjects. The facts `job`, `run`, `lock` and `node` are recognized in events of any
 * kind, so that user-defined events get links too.
 *
 * @param reporter the node that recorded the event
 */
export function findEventSubjects(
  { kind, facts }: Pick<GroupEvent, 'kind' | 'facts'>,
  reporter: number,
): Subject[] {
  if (kind === 'problem') return findProblemSubjects(facts as ProblemFacts)

  const { job, run, lock, name, node, coordinator, donor } = facts
  const setting = kind === 'settings' ? name : undefined
  const namedSubjects = [
    ...toRunSubjects(job, run),
    ...toSubjects('jobs', job),
    ...toSubjects('locks', lock),
    ...toSubjects('settings', setting),
    ...[node, coordinator, donor].flatMap(toNodeSubjects),
  ]
  if (namedSubjects.length > 0) return namedSubjects
  return groupWideEventKinds.includes(kind) ? [allNodes] : toNodeSubjects(reporter)
}

/** The nodes' hints recommend shell commands. Where the page can do the same thing, it has its own hint. */
export const pageHints: ReadonlyMap<string, string> = new Map([
  ['job-failing', 'See its output, and correct or pause the job'],
  ['job-overdue', 'See why in its history'],
  ['drained', 'Resume a node'],
])

export function chooseHint({ code, hint }: Pick<Problem, 'code' | 'hint'>): string {
  return pageHints.get(code) ?? hint
}

/** Returns an event's message. That of a drain is replaced, because it recommends a shell command. */
export function describeEvent({ kind, facts, message }: GroupEvent): string {
  const isDrained = kind === 'drain' && facts['until'] === 'resume'
  return isDrained ? `Node ${facts['node']} is drained, and takes no new work until it is resumed` : message
}
