// Lets the user send a write to one node of the playground, as a client would that knows no other node.

import { effect } from '@preact/signals'
import { ServiceError } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { chooseNode, nodes, playgroundUrls, status } from '../../group/group.ts'
import { navigate } from '../../shared/address.ts'
import { formatClock } from '../../shared/format.ts'
import { isUserService } from '../state/machine.tsx'
import type { Condition } from './conditions.ts'
import { useOutcome } from './requests.tsx'

interface WriteProps {
  readonly node: number
}

/** The services are remembered, because no status arrives after a reload while the chosen node is down. */
const servicesStorageKey = 'quorate-playground-services'

effect(() => {
  if (playgroundUrls.length === 0 || status.value === null) return
  sessionStorage.setItem(servicesStorageKey, JSON.stringify(status.value.services))
})

function listServices(): readonly string[] {
  return status.value?.services ?? JSON.parse(sessionStorage.getItem(servicesStorageKey) ?? '[]')
}

export function Write({ node }: WriteProps): JSX.Element {
  const services = listServices()

  return (
    <div class="write">
      {services.includes('store') && <PutButton node={node} />}
      {services.some(isUserService) && <CommandButton node={node} />}
    </div>
  )
}

function PutButton({ node }: WriteProps): JSX.Element {
  const [isRunning, setIsRunning] = useState(false)
  const [outcome, setOutcome] = useOutcome<Condition>()
  const key = `written-at/node-${node}`

  const put = async (): Promise<void> => {
    setIsRunning(true)
    const input = { key, value: formatClock(Date.now()) }
    const response = nodes.submit(({ store }) => store.submit.put(input), playgroundUrls[node - 1])

    setOutcome(await response.then(() => committed, describeFailure))
    setIsRunning(false)
  }

  return (
    <>
      <button type="button" title={`Send "put ${key}" to this node only`} disabled={isRunning} onClick={put}>
        Write
      </button>
      <p role="status" class={isRunning ? undefined : outcome?.level}>
        {isRunning ? 'Waiting for a majority …' : outcome?.text}
      </p>
    </>
  )
}

const committed: Condition = { level: 'good', text: '✓ Committed: a majority has it on disk.' }

function describeFailure({ outcome, cause, message }: ServiceError): Condition {
  if (outcome === 'unknown') {
    return { level: 'warn', text: 'Not confirmed in time. It may still be committed.' }
  }

  if (cause instanceof ServiceError && cause.code === 'no-quorum') {
    return { level: 'bad', text: '✗ Rejected: no majority. The others may be writing without it.' }
  }

  return { level: 'bad', text: `✗ ${message}` }
}

/** The page cannot invent a command of a user's service, so it leads to the forms for them. */
function CommandButton({ node }: WriteProps): JSX.Element {
  const showForms = (): void => {
    chooseNode(node)
    navigate('#/state')
  }

  return (
    <button type="button" title="Choose this node, and show the commands of your service" onClick={showForms}>
      Send a command …
    </button>
  )
}
