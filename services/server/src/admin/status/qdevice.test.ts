// While Corosync waits for its qdevice, it delivers nothing and responds to nobody. Each problem that this
// causes must name the qdevice, whatever the group's policy.

import type { QuorumSettings } from '@quorate/cmap-config'
import type { ReplicaStatus } from '@quorate/core'
import type { Finding } from '@quorate/core/internal'
import { formatExplanation } from '@quorate/util'
import { test } from 'uvu'
import { is, match, not } from 'uvu/assert'
import type { ServiceNode } from '../../service/service-node.ts'
import { explainOutage } from './advice.ts'
import { RingHealth } from './ring-health.ts'
import { findGroupProblems } from './standing.ts'
import { watchVotequorum } from './votequorum.ts'

const voters = { policy: 'majority', nodeids: [1, 2, 3] }

function setQdeviceModel(model: string | undefined): void {
  const node = { replica: { status: { voters } }, nodeList: voters.nodeids, addProblems() {} }
  watchVotequorum(node as unknown as ServiceNode, { value: { device: { model } } as QuorumSettings })
}

const symptoms: Record<string, () => Finding | null | undefined> = {
  'a stalled ring': () => {
    const group = { node: 1, nodes: [], ring: { id: '1.4', nodeids: [1, 2] } }
    const observations = { appliedBefore: 0, failureDetectionMs: 0, unreachable: [], instability: null }
    return findGroupProblems(group, { ...observations, quietMs: 20_000, unreadable: [] })[0]
  },

  'an unresponsive daemon': () => {
    const health = new RingHealth({ get: () => new Promise<never>(() => {}) })
    const check = { self: 1, nodes: [], members: [1, 2], isStalled: true, failureDetectionMs: 0 }
    for (const nowMs of [0, 29_000]) void health.check({ ...check, nowMs })
    return health.instability
  },

  'an unfinished round': () => {
    const waiting = { ended: null, availability: 'blocked', catchingUp: null, obstacle: null, conflict: null }
    return explainOutage({
      ...waiting,
      members: [{ nodeid: 1 }],
      unreadableMembers: [],
      voters,
    } as unknown as ReplicaStatus)
  },
}

test.after.each(() => setQdeviceModel(undefined))

for (const [name, diagnose] of Object.entries(symptoms)) {
  test(`${name} names the qdevice only if there is one`, () => {
    setQdeviceModel(undefined)
    const without = diagnose() as Finding
    setQdeviceModel('net')
    const withQdevice = diagnose() as Finding

    not.match(formatExplanation(without), /qdevice/)
    match(withQdevice.message, /waiting for its qdevice/)
    match(withQdevice.hint, /corosync-qdevice-tool/)
    is(withQdevice.code, without.code)
  })
}

test.run()
