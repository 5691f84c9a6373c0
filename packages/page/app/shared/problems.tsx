// The list of problems at the top of the overview.

import type { Status } from '@quorate/client'
import type { JSX } from 'preact'
import { linkTo } from './address.ts'
import { findProblemSubjects, rewordHints, type Subject } from './subjects.ts'

export const Links = ({ subjects }: { readonly subjects: readonly Subject[] }): JSX.Element => (
  <>
    {subjects.map(({ title, names }) => (
      <a key={title} class="subject" href={linkTo(...names)}>
        {title}
      </a>
    ))}
  </>
)

/** The summary at the top of the page, with the links of the problem that it reports. */
export function StandingText({ status: { standing, problems } }: { readonly status: Status }): JSX.Element {
  const worst = problems.find(({ isCritical }) => isCritical)
  return (
    <>
      {rewordHints(standing.message)}
      {worst && <Links subjects={findProblemSubjects(worst)} />}
    </>
  )
}

export function Problems({ status: { problems } }: { readonly status: Status }): JSX.Element | null {
  // The top of the page shows the first critical problem.
  const listed = problems.slice(problems[0]?.isCritical ? 1 : 0)
  if (listed.length === 0) return null
  return (
    <section class="panel problems" aria-label="Problems">
      <ul>
        {listed.map((problem, place) => (
          <li key={place} class={problem.isCritical ? 'critical' : undefined} title={problem.code}>
            <b>{problem.message}.</b> <span>{rewordHints(problem.hint)}.</span>
            <Links subjects={findProblemSubjects(problem)} />
          </li>
        ))}
      </ul>
    </section>
  )
}
