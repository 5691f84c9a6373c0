// Fills a site with data and open watches that no measured call has anything to do with.

import type { CorosyncConf } from '@quorate/testkit'
import { repeatConcurrently } from '../support/callers.ts'
import { prefixRange } from './interfaces/grpc.ts'
import { readItems } from './interfaces/streams.ts'
import { sampleCard } from './rows/board.ts'
import { runToEnd, startWorker, yearlyJob } from './rows/jobs.ts'
import { holdLocks, sessionTtlMs } from './rows/locks.ts'
import { sampleName, sampleValue, times } from './sample-data.ts'
import type { EtcdSite, Site } from './sites.ts'

/** The amounts on the usual site. The large site has ten times as much. */
const usual = {
  keys: 10_000,
  leases: 100,
  heldLocks: 10_000,
  sessions: 100,
  jobs: 200,
  endedRuns: 400,
  cards: 10_000,
  plainCards: 1_000,

  /** In each of the store and the board. */
  watches: 100,
}

const callers = 16
const cardsPerCommand = 1_000

/** Raises the limits that the large site would exceed, because one client creates everything. */
export function configureLimits(conf: CorosyncConf): void {
  conf.set('quorate.http.deadlineMs', 60_000)
  conf.set('quorate.http.streamsPerClientMax', 5_000)
  conf.set('quorate.locks.ttlMsMax', sessionTtlMs)
  conf.set('quorate.locks.sessionsPerClientMax', 5_000)
  conf.set('quorate.locks.bytesPerClientMax', 200_000_000)
}

export async function addUnrelatedData(site: Site): Promise<void> {
  await Promise.all([addUnrelatedKeys(site), addLocks(site), addJobs(site), addCards(site)])
}

export async function addUnrelatedKeys({ grpc, scale }: EtcdSite): Promise<void> {
  await grpc.putAll(
    times(scale * usual.keys, (index) => ({ key: sampleName(index), value: sampleValue(index) })),
  )
  await repeatConcurrently(scale * usual.leases, callers, () => grpc.call('Lease/LeaseGrant', { TTL: 7_200 }))

  const watches = times(scale * usual.watches, (index) => ({
    create_request: prefixRange(`${sampleName(index)}/`),
  }))
  await readItems(grpc.watch('Watch/Watch', ...watches), watches.length)
}

async function addLocks(site: Site): Promise<void> {
  const locksPerSession = usual.heldLocks / usual.sessions

  await repeatConcurrently(site.scale * usual.sessions, callers, (session) => {
    const names = times(locksPerSession, (index) => sampleName(session * locksPerSession + index))
    return holdLocks(site, names)
  })
}

async function addJobs(site: Site): Promise<void> {
  const jobCount = site.scale * usual.jobs
  const jobName = (index: number): string => sampleName(index % jobCount)
  startWorker(site)

  await repeatConcurrently(jobCount, callers, (index) => site.jobs.put(jobName(index), yearlyJob(index)))
  await repeatConcurrently(site.scale * usual.endedRuns, callers, (index) => runToEnd(site, jobName(index)))
}

async function addCards({ board, embedded, scale }: Site): Promise<void> {
  for (const { submit } of [board.client, embedded]) {
    for (let first = 0; first < scale * usual.cards; first += cardsPerCommand) {
      await submit.putCards(times(cardsPerCommand, (index) => sampleCard('', first + index)))
    }
    for (let list = 0; list < scale; list++) {
      await submit.setList({
        name: `list${list}`,
        cards: times(usual.plainCards, (index) => sampleCard('', index)),
      })
    }
  }

  await repeatConcurrently(scale * usual.watches, callers, (index) =>
    board.client.watch.cards(sampleName(index)).start(),
  )
}
