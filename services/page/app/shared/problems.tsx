// Shows the group's problems, each with links to its subjects: the nodes, jobs or settings that it concerns.

import type { Status } from '@quorate/client'
import type { JSX } from 'preact'
import { linkTo } from './address.ts'
import { chooseHint, findProblemSubjects, type Subject } from './subjects.ts'

export function SubjectLinks({ subjects }: { readonly subjects: readonly Subject[] }): JSX.Element {
  return (
    <>
      {subjects.map(({ title, segments }) => (
        <a key={title} class="subject" href={linkTo(...segments)}>
          {title}
        </a>
      ))}
    </>
  )
}

/** The text of the banner at the top of the page, with links for the problem that it reports. */
export function HealthSummary({ status: { standing, problems } }: { readonly status: Status }): JSX.Element {
  const firstCritical = problems.find(({ isCritical }) => isCritical)

  return (
    <>
      {firstCritical ? `${firstCritical.message}. ${chooseHint(firstCritical)}` : standing.message}
      {firstCritical && <SubjectLinks subjects={findProblemSubjects(firstCritical)} />}
    </>
  )
}

/** The list of problems at the top of the overview. */
export function Problems({ status: { problems } }: { readonly status: Status }): JSX.Element | null {
  // The banner already shows the first critical problem.
  const listed = problems[0]?.isCritical ? problems.slice(1) : problems
  if (listed.length === 0) return null

  return (
    <section class="panel problems" aria-label="Problems">
      <ul>
        {listed.map((problem, index) => (
          <li key={index} class={problem.isCritical ? 'critical' : undefined} title={problem.code}>
            <b>{problem.message}.</b> <span>{chooseHint(problem)}.</span>
            <SubjectLinks subjects={findProblemSubjects(problem)} />
          </li>
        ))}
      </ul>
    </section>
  )
}
