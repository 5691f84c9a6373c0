// Reads the problem codes and event kinds from the source code, so that adding one forces a decision about
// its link.

import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { findEventSubjects, findProblemSubjects, pageHints, type Subject } from './subjects.ts'

const sources = [
  'packages/core/src/replica/health',
  'packages/monitor/src',
  'services/server/src',
  'services/jobs/src',
  'services/locks/src',
  'services/store/src',
  'services/quorate/src',
].flatMap((name) => {
  const folder = new URL(`../../../../${name}/`, import.meta.url)
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts') && !path.includes('test'))
    .map((path) => readFileSync(new URL(path, folder), 'utf8').replace(/^ *\*.*/gm, ''))
})

const findAll = (contents: readonly string[], pattern: RegExp): string[] =>
  [
    ...new Set(
      contents.flatMap((text) => [...text.matchAll(pattern)].map((match) => match.slice(1).join(''))),
    ),
  ].sort()

const toPaths = (subjects: readonly Subject[]): string =>
  subjects.map(({ segments }) => segments.join('/')).join(' ')

test('each problem has a link, unless the page has nothing to link to', () => {
  const reporting = sources.filter((text) => /\bhint[:,]/.test(text))
  const codes = [
    ...findAll(reporting, /(?:code: |describeJob\()\s*'([a-z-]+)'/g),
    ...findAll(reporting, /checkQuota\(\s*'(\w+)'/g).flatMap((kind) => [
      `${kind}-full`,
      `${kind}-nearly-full`,
    ]),
  ]

  const nodeProblemCodes =
    /^(archived|catching-up|certificate-.*|clocks-disagree|corosync-down|crashes|direct-blocked|disk-.*|diverged|lagging|link-down|(leading|leave|machine|migration)-failed|(states|voters)-differ|voters-unprotected|upgrade-blocked|no-response|no-quorum|no-storage|replaced|silent|slow-.*|strangers|tls-failed|unreadable|wrong-clock)$/
  const unlinked = codes.filter((code) => {
    const kind = /^(job|setting)s?-/.exec(code)?.[1]
    const problem = {
      code,
      node: nodeProblemCodes.test(code) ? 1 : null,
      ...(kind && { subject: { kind: `${kind}s`, name: 'a' } }),
    }

    return findProblemSubjects(problem).length === 0
  })

  equal(unlinked, ['check-failed', 'credential-expiring', 'ok'])
})

test('each kind of event has a link', () => {
  const samples: Record<string, readonly [facts: Record<string, unknown>, paths: string]> = {
    drain: [{ node: 2 }, 'overview/2'],
    effect: [{ name: 'notify', key: 'a' }, 'overview/1'],
    migration: [{}, 'overview/nodes'],
    'node-list': [{}, 'overview/nodes'],
    problem: [{ code: 'job-failing', node: null, subject: { kind: 'jobs', name: 'a' } }, 'jobs/a'],
    quorum: [{}, 'overview/1'],
    ring: [{ node: 3 }, 'overview/3'],
    round: [{ coordinator: 2 }, 'overview/2'],
    run: [{ job: 'a', run: 7, node: 2 }, 'jobs/a/7 jobs/a overview/2'],
    settings: [{ name: 'http.deadlineMs' }, 'settings/http.deadlineMs'],
    transfer: [{ node: 3, donor: 2 }, 'overview/3 overview/2'],
    voters: [{}, 'overview/nodes'],
    warning: [{}, 'overview/1'],
  }

  // The samples must cover every event kind that occurs in the source code.
  equal(findAll(sources, /kind: '([\w-]+)',\s*level|(?<!\w\.)\binfo\('([\w-]+)',/g), Object.keys(samples))
  for (const [kind, [facts, paths]] of Object.entries(samples)) {
    equal(toPaths(findEventSubjects({ kind, facts }, 1)), paths)
  }

  // An event of a service's own kind is linked by its facts.
  equal(toPaths(findEventSubjects({ kind: 'own', facts: { lock: 'a' } }, 1)), 'locks/a')
})

test('the nodes still report each problem for which the page has its own hint', () => {
  for (const code of pageHints.keys()) {
    ok(
      sources.some((text) => text.includes(`'${code}'`)),
      code,
    )
  }
})

test.run()
