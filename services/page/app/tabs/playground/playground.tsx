// The Playground tab: buttons that inject faults, and the logs and events of the three nodes side by side.
//
// Unlike the other tabs, it talks to the playground's own server, so it works even while all nodes are down.

import { formatBytes, formatEntryLine } from '@quorate/client/internal'
import type { JSX } from 'preact'
import type {
  PlaygroundEntry,
  PlaygroundNode,
  PlaygroundReport,
  PlaygroundState,
  PlaygroundStep,
} from '../../../src/playground.ts'
import { CmapForm } from './cmap-form.tsx'
import { describeGroup, describeNode } from './conditions.ts'
import { Situation, summarizeSituation, usePlaygroundState, useRequest } from './requests.tsx'
import { Write } from './write.tsx'

const logRowsMax = 10
const eventRowsMax = 4

/** Facts about the whole group that every node's column needs. */
interface GroupSummary extends Pick<PlaygroundState, 'agreement'> {
  /** Index of the last entry in the longest log. */
  readonly lastIndex: number

  /** The entries to list, newest first. All columns list the same entries, so that their rows line up. */
  readonly rowIndexes: readonly number[]
}

function summarizeGroup(state: PlaygroundState): GroupSummary {
  const logs = state.nodes.map(({ report }) => report?.entries ?? [])
  const lastIndex = Math.max(0, ...logs.map((log) => log.at(-1)?.index ?? 0))
  const longestLog = logs.find((log) => log.at(-1)?.index === lastIndex) ?? []

  const listedEntries = longestLog.filter(({ isHousekeeping }) => !isHousekeeping).slice(-logRowsMax)
  const rowIndexes = listedEntries.map(({ index }) => index).reverse()

  return { lastIndex, rowIndexes, agreement: state.agreement }
}

export function Playground(): JSX.Element | null {
  const { state, isSlow, setIsSlow } = usePlaygroundState()
  if (state === null) return null
  if (state === 'lost') {
    return (
      <p class="panel" role="alert">
        The playground is restarting or has stopped, or this tab lacks its token. Open the address that it
        printed when it started.
      </p>
    )
  }

  const group = summarizeGroup(state)
  const condition = describeGroup(state.nodes)

  return (
    <Situation.Provider value={summarizeSituation(state)}>
      <div class="playground">
        {state.tour.length > 0 && <Tour steps={state.tour} />}
        {state.hasDiverged && (
          <p class="panel failure" role="alert">
            The nodes have different states after the same entry. A reducer is not deterministic.
          </p>
        )}
        <div class="caption">
          <h2>One log on three nodes, {stageLabels[state.stage]}</h2>
          <span>
            <i class="delivered" /> delivered <i class="committed" /> committed
          </span>
          <label title="While this tab is open, each disk write takes half a second, and transfers are throttled">
            <input type="checkbox" checked={isSlow} onChange={() => setIsSlow(!isSlow)} /> Slow motion
          </label>
        </div>
        <p class={`advice ${condition.level}`} role="status" aria-label="State of the group">
          {condition.text}
        </p>
        <div class="columns">
          {state.nodes.map((member) => (
            <NodeColumn key={member.node} member={member} group={group} />
          ))}
        </div>
        <p class="hint">
          The logs skip housekeeping, such as renewals of sessions. A digest is a hash of a node's whole
          state.
        </p>
        <CmapForm nodes={state.nodes} />
      </div>
    </Situation.Provider>
  )
}

const stageLabels = { memory: 'on a model of Corosync', corosync: 'on real Corosync daemons' } as const

const tourIntroduction =
  'This is a live cluster with a sample load. Take the tour, or break it yourself with the buttons below.'

function Tour({ steps }: { readonly steps: readonly PlaygroundStep[] }): JSX.Element {
  const { isRunning, failure, send } = useRequest()
  const nextStep = steps.find(({ outcome }) => outcome === null)
  const message = steps.findLast(({ outcome }) => outcome !== null)?.outcome ?? tourIntroduction

  return (
    <section class="panel tour" aria-label="Guided tour">
      <ol>
        {steps.map((step) => (
          <li
            key={step.title}
            class={step.outcome === null ? '' : 'done'}
            aria-current={step === nextStep && 'step'}
          >
            <span>{step.title}</span>
          </li>
        ))}
      </ol>
      <p role="status">{isRunning ? 'Watch the nodes below …' : message}</p>
      <button type="button" class="primary" disabled={isRunning} onClick={() => send('tour')}>
        {nextStep === undefined ? 'Start again' : `${steps.indexOf(nextStep) + 1}. ${nextStep.title}`}
      </button>
      {failure}
    </section>
  )
}

const diskDescriptions: Readonly<Record<string, string>> = {
  wiped: 'Its disk is empty',
  crashed: 'Its log is on its disk',
}

/** Events are labelled in Corosync's terms, in which a new ring is a change of the totem configuration. */
const eventLabels: Readonly<Record<string, string>> = { ring: 'confchg', settings: 'CMAP' }

interface NodeColumnProps {
  readonly member: PlaygroundNode
  readonly group: GroupSummary
}

function NodeColumn({ member, group }: NodeColumnProps): JSX.Element {
  const { node, report } = member
  const { level, text } = describeNode(member)
  const recentEvents = report?.events.slice(-eventRowsMax).reverse()

  return (
    <section class={`panel node ${level}`} aria-label={`Node ${node}`}>
      <h3>
        Node {node} <span class="condition">{text}</span>
      </h3>
      <FaultButtons {...member} />
      <Write node={node} />
      <ol class="entries" aria-label="Log, newest entry first">
        {group.rowIndexes.map((index) => (
          <Entry key={index} index={index} entry={report?.entries.find((entry) => entry.index === index)} />
        ))}
      </ol>
      <div class="digest">{renderSyncState(member, group)}</div>
      <ol class="happenings" aria-label="Events, newest first">
        {recentEvents?.map(({ id, kind, message }) => (
          <li key={id}>
            <span class="kind">{eventLabels[kind] ?? kind}</span> {message}
          </li>
        ))}
      </ol>
    </section>
  )
}

function FaultButtons({ node, process, isIsolated }: PlaygroundNode): JSX.Element {
  const { isRunning, failure, send } = useRequest()

  const button = (action: string, title: string, { disabled = false } = {}): JSX.Element => (
    <button
      type="button"
      title={title}
      disabled={isRunning || disabled}
      onClick={() => send(`nodes/${node}/${action.toLowerCase()}`)}
    >
      {action}
    </button>
  )

  return (
    <div class="faults">
      {button('Crash', 'Kill the process and its Corosync daemon', { disabled: process !== 'running' })}
      {isIsolated ? button('Reconnect', 'Restore its network') : button('Isolate', 'Cut its network')}
      {button('Wipe', 'Crash it, and erase its disk', { disabled: process === 'wiped' })}
      {button('Restart', 'Start it again', { disabled: process === 'running' })}
      {failure}
    </div>
  )
}

/** Shows how a node's state compares with the rest of the group. */
function renderSyncState(
  { process, report }: PlaygroundNode,
  { agreement, lastIndex }: GroupSummary,
): JSX.Element | string | undefined {
  if (report === null) return diskDescriptions[process]
  if (report.transfer !== null) return <Transfer {...report.transfer} />
  if (agreement !== null) {
    return (
      <span title={`Digest of the whole state after entry ${agreement.index}`}>
        digest <code>{agreement.digest}</code> <b class="equal">✓ equal</b>
      </span>
    )
  }

  const lag = lastIndex - (report.entries.at(-1)?.index ?? report.applied)

  return (
    <span title={`Digest of the whole state after entry ${report.applied}`}>
      digest <code>{report.digest}</code> {!report.isPrimary && lag > 0 && <b>{lag} behind</b>}
    </span>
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

interface EntryProps {
  readonly index: number
  readonly entry: PlaygroundEntry | undefined
}

function Entry({ index, entry }: EntryProps): JSX.Element {
  if (entry === undefined) return <li class="missing">{index}</li>

  const line = summarizeEntry(entry)
  const condition = entry.isCommitted ? 'committed' : 'delivered'

  return (
    <li class={condition} title={`${condition}: ${line}`}>
      <b>{index}</b> {line}
    </li>
  )
}

function summarizeEntry({ name: fullName, input, count }: PlaygroundEntry): string {
  // The full name is either `SERVICE/NAME` or just `NAME`.
  const segments = fullName.split('/')
  const name = segments.at(-1) ?? ''
  const service = segments.at(-2) ?? null

  const line = formatEntryLine({ kind: 'command', service, name, input, outcome: 'done', detail: null })
  return count > 1 ? `${line} (and ${count - 1} more)` : line
}
