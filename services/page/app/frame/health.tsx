// Reports the group's health, as the current node sees it, in a banner and as a coloured dot.

import type { Status } from '@quorate/client'
import type { JSX } from 'preact'
import { disconnection, nodes, playgroundUrls, status } from '../group/group.ts'
import { HealthSummary } from '../shared/problems.tsx'

interface Health {
  readonly level: 'good' | 'warn' | 'bad'
  readonly label: string
}

function rateHealth({ problems, quorum }: Status): Health {
  if (!quorum) return { level: 'bad', label: 'No majority' }
  if (problems.length > 0) return { level: 'warn', label: 'The group has problems' }
  return { level: 'good', label: 'The group is healthy' }
}

export function HealthDot({ report }: { readonly report: Status }): JSX.Element {
  const { level, label }: Health =
    disconnection.value === null ? rateHealth(report) : { level: 'bad', label: 'Disconnected' }

  return <span class={`health-dot ${level}`} role="img" aria-label={label} title={label} />
}

/** Unless `showsOk` is set, the banner only appears when something is wrong. */
export function HealthBanner({ showsOk }: { readonly showsOk: boolean }): JSX.Element | null {
  const report = status.value
  if (disconnection.value !== null) return <DisconnectedBanner rejection={disconnection.value.rejection} />
  if (report === null || (report.standing.ok && !showsOk)) return null

  return (
    <p class={`standing ${rateHealth(report).level}`} role={report.standing.ok ? undefined : 'alert'}>
      <HealthSummary status={report} />
    </p>
  )
}

function DisconnectedBanner({ rejection }: { readonly rejection: string | null }): JSX.Element {
  const lastNode = status.value?.node
  const consequence =
    lastNode === undefined
      ? 'This page continues to try.'
      : `This page shows what node ${lastNode} last reported, and continues to try.`

  return (
    <p class="standing bad" role="alert">
      {describeDisconnection(rejection)} {consequence}
      {playgroundUrls.length > 0 && (
        <a class="subject" href="#/playground">
          Repair the nodes in the Playground
        </a>
      )}
    </p>
  )
}

function describeDisconnection(rejection: string | null): string {
  const chosenNode = nodes.choice.value?.node

  if (chosenNode === undefined) {
    if (rejection === null) return 'No node responds.'
    return `A node is running, but responds: “${rejection}”. No other node can serve you.`
  }

  if (rejection === null) return `Node ${chosenNode} does not respond.`
  return `Node ${chosenNode} is running, but responds: “${rejection}”.`
}
