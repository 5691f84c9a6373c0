// Turns the events of a replica into those of the timeline.

import { formatBytes } from '@quorate/client/internal'
import { describeWarning, type Replica, type ReplicaEventMap } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import type { NewEvent } from '../../service/reports.ts'
import type { GroupStatus } from './group-status.ts'
import { logQuorum, nameNodes } from './operator-messages.ts'
import type { Timeline } from './timeline.ts'

const info = (kind: string, message: string, facts: object = {}): NewEvent => ({
  kind,
  level: 'info',
  message,
  facts: { ...facts },
})

/**
 * Records what happens to a replica. The returned function ends the events of the membership: nodes that shut
 * down together would otherwise report each other as missing.
 */
export function recordReplica(
  replica: Replica,
  timeline: Timeline,
  status: Pick<GroupStatus, 'share'>,
): () => void {
  const record = (event: NewEvent | null): void => {
    if (event !== null) timeline.record(event)
  }
  replica.on('warning', (warning) => {
    const { error, ...facts } = { error: undefined, ...warning }
    record({ kind: 'warning', level: 'warn', message: describeWarning(warning, cliName()), facts, error })
  })
  replica.on('transfer', (transfer) => {
    const event = describeTransfer(replica.status.self.nodeid, transfer)
    record(event)
    status.share(event)
  })
  replica.on('migrated', ({ from, to }) =>
    record(info('migration', `The group has migrated its state from version ${from} to ${to}`, { from, to })),
  )
  replica.on('effect-failed', ({ error, cause, ...facts }) => {
    const message = `Attempt ${facts.attempt} of the effect ${facts.key} has failed on this node: ${error}`
    record({ kind: 'effect', level: 'warn', message, facts, error: cause })
  })
  // A node hands over while it closes, so these events must outlive the others.
  followHandOvers(replica, record)
  const describeView = followViews(replica)
  const describeVoters = followVoters()
  const ends = [
    replica.on('view', (view) => {
      for (const event of describeView(view)) record(event)
    }),
    replica.on('epoch', (epoch) => record(describeEpoch(epoch))),
    replica.on('voters', ({ voters }) => record(describeVoters(voters))),
    logQuorum(replica, (message, isGood) =>
      record({ kind: 'quorum', level: isGood ? 'info' : 'warn', message }),
    ),
  ]
  return () => {
    for (const end of ends) end()
  }
}

const departures: Readonly<Record<ReplicaEventMap['view']['left'][number]['reason'], string>> = {
  left: 'its service has stopped',
  'process-died': 'its service has died, or its Corosync was stopped',
  'node-lost': 'its host has died or was cut off',
}

/** Returns a function that describes how a view differs from the previous one. */
function followViews(replica: Replica): (view: ReplicaEventMap['view']) => Iterable<NewEvent> {
  let last = { ring: '', members: replica.status.members }
  return function* ({ ring, nodeids, members, left }) {
    const before = last
    last = { ring, members }
    for (const { nodeid: node, reason } of left) {
      const event = info('ring', `Node ${node} has left the group: ${departures[reason]}`, { node, reason })
      yield { ...event, level: reason === 'left' ? 'info' : 'warn' }
    }
    const start = before.ring === '' ? "This node is in Corosync's" : 'Corosync has formed'
    // Corosync calls this a change of the totem configuration.
    if (ring !== before.ring) {
      yield info('ring', `${start} ring ${ring} of ${nameNodes(nodeids)}`, { ring, nodeids })
    }
    // The members of the first view have not joined: this node has.
    for (const { nodeid: node, pid } of before.members.length === 0 ? [] : members) {
      if (!before.members.some((each) => each.nodeid === node && each.pid === pid)) {
        yield info('ring', `Node ${node} has joined the group`, { node })
      }
    }
  }
}

function describeEpoch(epoch: ReplicaEventMap['epoch']): NewEvent {
  const { ballot, coordinator, nodeids, base, roundMs, isForced } = epoch
  const round = `Node ${coordinator} has finished ${isForced ? 'a forced' : 'a'} round in ${roundMs} ms`
  const message = `${round}: epoch ${ballot} of ${nameNodes(nodeids)} starts after entry ${base}`
  return { ...info('round', message, epoch), level: isForced ? 'warn' : 'info' }
}

/**
 * Records each hand-over (R5.44), and each voter that is back (R5.45), once the group has committed its
 * epoch.
 */
function followHandOvers(replica: Replica, record: (event: NewEvent) => void): void {
  let adopted: ReplicaEventMap['epoch'] | undefined
  let committed: ReplicaEventMap['epoch'] | undefined
  replica.on('epoch', (epoch) => {
    adopted = epoch
  })
  replica.on('quorum', () => {
    const before = committed
    committed = adopted
    if (committed === undefined || replica.status.voters.policy !== 'votequorum') return
    const { voting, leaving } = committed
    for (const node of leaving.filter((each) => !before?.leaving.includes(each))) {
      const message = `Node ${node} has handed over to ${nameNodes(voting)}. From now on, the newest data is there`
      record(info('voters', message, { node, voting }))
    }
    for (const node of voting.filter((each) => before?.voting.includes(each) === false)) {
      record(info('voters', `Node ${node} has caught up, and votes again`, { node, voting }))
    }
  })
}

function describeTransfer(node: number, transfer: ReplicaEventMap['transfer']): NewEvent {
  const { from, to, snapshot, donor, bytes, durationMs } = transfer
  const content = snapshot === null ? `the entries ${from + 1} to ${to}` : `a snapshot of entry ${snapshot}`
  const source = donor === null ? '' : ` from node ${donor}`
  const message = `Node ${node} has caught up: it received ${content}${source}, ${formatBytes(bytes)} in ${durationMs} ms`
  return info('transfer', message, { node, ...transfer })
}

/**
 * Returns a function that describes a change of the voters; `null` for the first voters, and while they
 * change.
 */
function followVoters(): (voters: ReplicaEventMap['voters']['voters']) => NewEvent | null {
  let last: readonly number[] | undefined
  return ({ nodeids: to, next }) => {
    const from = last ?? to
    last = to
    if (next !== undefined || `${from}` === `${to}`) return null
    return info('voters', `The voters are now ${to.join(', ')} (before: ${from.join(', ')})`, { from, to })
  }
}
