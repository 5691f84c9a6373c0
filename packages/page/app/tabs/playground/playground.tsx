// The tab Playground: buttons that cause faults, and the logs and events of the three nodes side by side.

import { formatBytes } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type {
  PlaygroundEntry,
  PlaygroundNode,
  PlaygroundReport,
  PlaygroundState,
  PlaygroundStep,
} from '../../../src/playground.ts'
import { isShown, nodes } from '../../group/group.ts'
import { formatEntryLine } from '../log/entry-line.ts'

const addressOf = (path: string, query = ''): string =>
  `playground/${path}?token=${encodeURIComponent(nodes.token.value ?? '')}${query}`

/** Sends requests to the playground's server. Keeps the error of the last one. */
function useRequest() {
  const [state, setState] = useState({ isRunning: false, error: '' })
  async function send(path: string, input: object = {}): Promise<void> {
    setState({ isRunning: true, error: '' })
    const init = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(input),
    }
    const error = await fetch(addressOf(path), init).then(
      async (response) => (response.ok ? '' : (await response.json()).error.message),
      () => 'The playground does not respond.',
    )
    setState({ isRunning: false, error })
  }
  const failure = state.error && (
    <p class="failure" role="alert">
      {state.error}
    </p>
  )
  return { isRunning: state.isRunning, failure, send }
}

export function Playground(): JSX.Element | null {
  const [state, setState] = useState<PlaygroundState | 'lost' | null>(null)
  const [choseSlow, setIsSlow] = useState<boolean>()
  // Without a tour, this is a developer's service, whose requests should not be slow by default.
  const isSlow = choseSlow ?? (state !== null && state !== 'lost' && state.tour.length > 0)
  const address = isShown.value ? addressOf('events', `&slow=${isSlow}`) : null
  useEffect(() => {
    if (address === null) return undefined
    const events = new EventSource(address)
    events.onmessage = ({ data }) => setState(JSON.parse(data))
    events.onerror = () => setState('lost')
    return () => events.close()
  }, [address])
  if (state === null) return null
  if (state === 'lost') {
    return (
      <p class="panel" role="alert">
        The playground is restarting or has stopped, or this tab lacks its token. Open the address that it
        printed when it started.
      </p>
    )
  }
  const last = Math.max(0, ...state.nodes.map(({ report }) => report?.entries.at(-1)?.index ?? 0))
  const longest = state.nodes.find(({ report }) => report?.entries.at(-1)?.index === last)
  const indexes = (longest?.report?.entries ?? [])
    .flatMap(({ index, isHousekeeping }) => (isHousekeeping ? [] : [index]))
    .slice(-rowsMax)
    .reverse()
  const hasMajority = state.nodes.filter(({ report, isIsolated }) => report && !isIsolated).length > 1
  return (
    <div class="playground">
      {state.tour.length > 0 && <Tour steps={state.tour} />}
      {state.hasDiverged && (
        <p class="panel failure" role="alert">
          The nodes have different states after the same entry. A reducer is not deterministic.
        </p>
      )}
      <div class="caption">
        <h2>One log on three nodes, {places[state.stage]}</h2>
        <span>
          <i class="delivered" /> delivered <i class="committed" /> committed
        </span>
        <label title="While this tab is open, each disk write takes half a second, and transfers are throttled">
          <input type="checkbox" checked={isSlow} onChange={() => setIsSlow(!isSlow)} /> Slow motion
        </label>
      </div>
      <div class="columns">
        {state.nodes.map((each) => (
          <NodeColumn
            key={each.node}
            {...each}
            last={last}
            indexes={indexes}
            hasMajority={hasMajority}
            agreement={state.agreement}
          />
        ))}
      </div>
      <p class="hint">
        The logs skip housekeeping, such as renewals of sessions. A digest is a hash of a node's whole state.
      </p>
      <CmapForm nodes={state.nodes} />
    </div>
  )
}

const places = { memory: 'on a model of Corosync', corosync: 'on real Corosync daemons' } as const

function Tour({ steps }: { readonly steps: readonly PlaygroundStep[] }): JSX.Element {
  const { isRunning, failure, send } = useRequest()
  const next = steps.find(({ outcome }) => outcome === null)
  const outcome = steps.findLast((each) => each.outcome !== null)?.outcome
  return (
    <section class="panel tour" aria-label="Guided tour">
      <ol>
        {steps.map((step) => (
          <li
            key={step.title}
            class={step.outcome === null ? '' : 'done'}
            aria-current={step === next && 'step'}
          >
            <span>{step.title}</span>
          </li>
        ))}
      </ol>
      <p role="status">
        {isRunning
          ? 'Watch the nodes below …'
          : (outcome ??
            'This is a live cluster with a sample load. Take the tour, or break it yourself with the buttons below.')}
      </p>
      <button type="button" class="primary" disabled={isRunning} onClick={() => send('tour')}>
        {next === undefined ? 'Start again' : `${steps.indexOf(next) + 1}. ${next.title}`}
      </button>
      {failure}
    </section>
  )
}

function describeNode(
  { process, isIsolated, report }: PlaygroundNode,
  hasMajority: boolean,
): readonly [level: string, text: string] {
  if (report === null) {
    return process === 'starting' ? ['warn', process] : ['bad', process === 'running' ? 'exited' : process]
  }
  if (isIsolated) return ['bad', 'isolated']
  if (report.transfer !== null) return ['warn', 'catching up']
  return report.isPrimary ? ['good', 'in the majority'] : ['warn', hasMajority ? 'in a round' : 'no majority']
}

const rowsMax = 10

const disks: Readonly<Record<string, string>> = {
  wiped: 'Its disk is empty',
  crashed: 'Its log is on its disk',
}

/** Corosync calls a new ring a change of the totem configuration. */
const labels: Readonly<Record<string, string>> = { ring: 'confchg', settings: 'CMAP' }

function NodeColumn({
  last,
  indexes,
  agreement,
  hasMajority,
  ...own
}: PlaygroundNode &
  Pick<PlaygroundState, 'agreement'> & {
    readonly last: number
    readonly indexes: readonly number[]
    readonly hasMajority: boolean
  }): JSX.Element {
  const { node, process, isIsolated, report } = own
  const { isRunning, failure, send } = useRequest()
  const [level, text] = describeNode(own, hasMajority)
  const button = (action: string, title: string, isDisabled = false) => (
    <button
      type="button"
      title={title}
      disabled={isRunning || isDisabled}
      onClick={() => send(`nodes/${node}/${action.toLowerCase()}`)}
    >
      {action}
    </button>
  )
  const behind = last - (report?.entries.at(-1)?.index ?? report?.applied ?? 0)
  return (
    <section class={`panel node ${level}`} aria-label={`Node ${node}`}>
      <h3>
        Node {node} <span class="condition">{text}</span>
      </h3>
      <div class="faults">
        {button('Crash', 'Kill the process and its Corosync daemon', process !== 'running')}
        {isIsolated ? button('Reconnect', 'Restore its network') : button('Isolate', 'Cut its network')}
        {button('Wipe', 'Crash it, and erase its disk', process === 'wiped')}
        {button('Restart', 'Start it again', process === 'running')}
        {failure}
      </div>
      <ol class="entries" aria-label="Log, newest entry first">
        {indexes.map((index) => (
          <Entry key={index} index={index} entry={report?.entries.find((each) => each.index === index)} />
        ))}
      </ol>
      <div class="digest">
        {report === null ? (
          disks[process]
        ) : report.transfer !== null ? (
          <Transfer {...report.transfer} />
        ) : agreement !== null ? (
          <span title={`Digest of the whole state after entry ${agreement.index}`}>
            digest <code>{agreement.digest}</code> <b class="equal">✓ equal</b>
          </span>
        ) : (
          <span title={`Digest of the whole state after entry ${report.applied}`}>
            digest <code>{report.digest}</code> {!report.isPrimary && behind > 0 && <b>{behind} behind</b>}
          </span>
        )}
      </div>
      <ol class="happenings" aria-label="Events, newest first">
        {report?.events
          .slice(-4)
          .reverse()
          .map(({ id, kind, message }) => (
            <li key={id}>
              <span class="kind">{labels[kind] ?? kind}</span> {message}
            </li>
          ))}
      </ol>
    </section>
  )
}

function Transfer({ from, to, bytes, donor }: NonNullable<PlaygroundReport['transfer']>): JSX.Element {
  return (
    <span>
      {/* The size of a snapshot is unknown until it is complete. */}
      {from > 0 ? (
        <progress aria-label="Transfer" value={from} max={to} />
      ) : (
        <progress aria-label="Transfer" />
      )}{' '}
      {formatBytes(bytes)}
      {donor !== null && ` from node ${donor}`}
    </span>
  )
}

function Entry({
  index,
  entry,
}: {
  readonly index: number
  readonly entry: PlaygroundEntry | undefined
}): JSX.Element {
  if (entry === undefined) return <li class="missing">{index}</li>
  const [name = '', service = null] = entry.name.split('/').reverse()
  const record = {
    kind: 'command',
    service,
    name,
    input: entry.input,
    outcome: 'done',
    detail: null,
  } as const
  const line = `${formatEntryLine(record)}${entry.count > 1 ? ` (and ${entry.count - 1} more)` : ''}`
  const condition = entry.isCommitted ? 'committed' : 'delivered'
  return (
    <li class={condition} title={`${condition}: ${line}`}>
      <b>{index}</b> {line}
    </li>
  )
}

/** Sets a key in the CMAP of one node, and shows the value that each node uses. */
function CmapForm({ nodes: all }: Pick<PlaygroundState, 'nodes'>): JSX.Element | null {
  const { isRunning, failure, send } = useRequest()
  const [chosen, setChosen] = useState('quorate.locks.ttlMsMax')
  const keys = Object.keys(all.find(({ report }) => report?.isPrimary)?.report?.settings ?? {})
  const key = keys.includes(chosen) ? chosen : keys[0]
  if (key === undefined) return null
  return (
    <form
      class="panel cmap"
      aria-label="CMAP"
      onSubmit={(event) => {
        event.preventDefault()
        const fields = new FormData(event.currentTarget)
        void send(`nodes/${fields.get('node')}/cmap`, { key, value: Number(fields.get('value')) })
      }}
    >
      <h2>Change a key in the CMAP of</h2>
      <select name="node" aria-label="Node">
        {all.map(({ node }) => (
          <option key={node} value={node}>
            node {node}
          </option>
        ))}
      </select>
      <select aria-label="Key" value={key} onChange={({ currentTarget }) => setChosen(currentTarget.value)}>
        {keys.map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
      <input
        name="value"
        type="number"
        aria-label="Value"
        placeholder="new value"
        min={0}
        max={2 ** 32 - 1}
        required
      />
      <button type="submit" disabled={isRunning}>
        Set
      </button>
      <p>
        {all.map(({ node, report }) => (
          <span key={node}>
            node {node} uses <code key={report?.settings[key]}>{report?.settings[key] ?? '–'}</code>
          </span>
        ))}
      </p>
      {failure}
    </form>
  )
}
