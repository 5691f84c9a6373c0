// The list of problems at the top of the overview.

import type { Status } from '@quorate/client'
import type { JSX } from 'preact'

export function Problems({ status: { problems } }: { readonly status: Status }): JSX.Element | null {
  // The top of the page shows the first critical problem.
  const listed = problems.slice(problems[0]?.isCritical ? 1 : 0)
  if (listed.length === 0) return null
  return (
    <section class="panel problems" aria-label="Problems">
      <ul>
        {listed.map(({ code, message, remedy, isCritical }, place) => (
          <li key={place} class={isCritical ? 'critical' : undefined} title={code}>
            <b>{message}.</b> <span>{remedy}.</span>
          </li>
        ))}
      </ul>
    </section>
  )
}
