// A month of schedules, renewals and expiries: the machine of `quorate serve` on three replicas, on virtual
// time. One node is killed each day, and all of them each week. See docs/internals/fault-testing.md.

import type { JobSpec } from '@quorate/client'
import { openReplica, type Replica } from '@quorate/core'
import { type AttemptInput, label } from '@quorate/jobs/internal'
import { VirtualCluster, type VirtualPorts } from '@quorate/testkit'
import { type Services, service } from 'quorate'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'

const minuteMs = 60_000
const hourMs = 3_600_000
const dayMs = 86_400_000
const days = 31

/** Daylight saving time starts in Berlin on 29 March, and ends in Sydney on 5 April. */
const startMs = Date.parse('2026-03-08T00:05Z')

/** The clients renew and check their leases at this interval. */
const stepMs = 20 * minuteMs

/** More than 2^31 ms, which is the limit of `setTimeout` and of a signed 32-bit integer. */
const longMs = 26 * dayMs

/** A run must start, and a lease must expire, within this margin of its due time. */
const toleranceMs = 2000

const series = (first: string, count: number, everyMs = dayMs): number[] =>
  Array.from({ length: count }, (_, index) => Date.parse(first) + index * everyMs)

/** The times are worked out by hand, so that they share no mistake with the cron library. */
const jobs: Readonly<Record<string, { readonly spec: JobSpec; readonly times: readonly number[] }>> = {
  hourly: { spec: { cron: '0 * * * *' }, times: series('2026-03-08T01:00Z', days * 24, hourMs) },
  // On 29 March there is no 2:30, so the job runs at 3:00.
  berlin: {
    spec: { cron: '30 2 * * *', timeZone: 'Europe/Berlin' },
    times: [
      ...series('2026-03-08T01:30Z', 21),
      ...series('2026-03-29T01:00Z', 1),
      ...series('2026-03-30T00:30Z', 9),
    ],
  },
  // On 5 April, 2:30 comes twice, and the job runs only the first time.
  sydney: {
    spec: { cron: '30 2 * * *', timeZone: 'Australia/Sydney' },
    times: [...series('2026-03-08T15:30Z', 28), ...series('2026-04-05T16:30Z', 3)],
  },
  monthly: { spec: { cron: '0 0 7 * *' }, times: series('2026-04-07T00:00Z', 1) },
  seldom: { spec: { every: '26d' }, times: [startMs + longMs] },
  once: { spec: { at: '2026-04-04T12:00:00Z' }, times: series('2026-04-04T12:00Z', 1) },
}

const caller = { name: 'ann', hasShare: false }
const value = Uint8Array.of(1)

/** A resource that expires unless it is renewed. */
interface Leased {
  readonly exists: () => boolean
  readonly renew: () => Promise<unknown>
}

/** Factories for resources with a TTL. `group` returns a replica that is currently running. */
const kinds: Record<
  string,
  (group: () => Replica<Services>, name: string, ttlMs: number) => Promise<Leased>
> = {
  async lock(group, id, ttlMs) {
    const locks = () => group().part('locks')
    await locks().submit.openSession({ id, client: caller.name, ttlMs, lockDelayMs: 0, isExact: true })
    const options = { waitMs: 0, reentrant: false, detectDeadlock: false, value: null }

    await locks().submit.acquire({
      session: id,
      id,
      owner: id,
      wants: [{ lock: id, mode: 'exclusive' }],
      ...options,
    })

    return { exists: () => locks().state.locks.has(id), renew: () => locks().submit.keepAlive([id]) }
  },
  async lease(group, _, ttlMs) {
    const store = () => group().part('store')
    const { id } = await store().submit.grant({ id: null, ttlMs, caller })
    return {
      exists: () => [...store().state.leases].some(([, lease]) => lease.id === id),
      renew: () => store().submit.keepAlive({ id, caller }),
    }
  },
  async key(group, key, ttlMs) {
    const store = () => group().part('store')
    const input = { key, ttlMs, condition: 'any', caller } as const
    await store().submit.put({ ...input, value })
    return { exists: () => store().state.keys.has(key), renew: () => store().submit.renew(input) }
  },
}

class Month {
  /** Wall-clock times at which each job started. */
  readonly startTimes = new Map(Object.keys(jobs).map((name) => [name, [] as number[]]))

  /** Bytes of a snapshot at the end of each day. */
  readonly sizes: number[] = []

  /** Descriptions of leases that expired too early or too late. */
  readonly mistakes: string[] = []

  expired = 0

  /** `endMs` is infinite for leases that are renewed. */
  readonly #leased = new Set<Leased & { readonly name: string; readonly endMs: number }>()

  #cluster!: VirtualCluster<Replica<Services>>

  async play(): Promise<void> {
    this.#cluster = await VirtualCluster.start({ nodes: [1, 2, 3], start: (ports) => this.#open(ports) })
    this.#cluster.clock.setWall(startMs - hourMs)
    await this.#restart([1, 2, 3])
    await this.#advanceTo(startMs)
    await this.#complete(this.#setUp())

    for (let passedMs = stepMs; passedMs <= days * dayMs; passedMs += stepMs) {
      await this.#advanceTo(startMs + passedMs)
      this.#checkLeases()
      await this.#complete(this.#work(passedMs))
      if (passedMs % dayMs === 0) this.sizes.push(await this.#complete(this.#measure()))

      // No job is due at this time of the day.
      const day = (passedMs - 9 * hourMs) / dayMs
      if (Number.isInteger(day)) await this.#restart(day % 7 === 6 ? [1, 2, 3] : [1 + (day % 3)])
    }

    await this.#cluster.close()
  }

  readonly #group = (): Replica<Services> => this.#cluster.service(1)

  async #open(ports: VirtualPorts): Promise<Replica<Services>> {
    const replica = await openReplica({
      ...ports,
      machine: service.machine,
      group: 'month',
      voters: [1, 2, 3],
    })

    const attempt = async ({ job }: AttemptInput) => {
      this.startTimes.get(job)?.push(ports.clock.wallMs())
      return { ok: true, exitCode: 0, message: '' }
    }
    replica.part('jobs').setLabels([label.command])
    replica.part('jobs').perform({ attempt })
    return replica
  }

  async #setUp(): Promise<void> {
    const { submit } = this.#group().part('jobs')
    await submit.announce({ labels: [label.command], host: 'host' })

    for (const [name, { spec }] of Object.entries(jobs)) {
      await submit.put({
        name,
        spec: { ...spec, command: 'true', keepRuns: 5 },
        condition: 'any',
        by: caller.name,
      })
    }

    await this.#group()
      .part('locks')
      .submit.$settings({ ttlMsMax: 2 * longMs })
    await this.#lease('renewed', stepMs + minuteMs, Number.POSITIVE_INFINITY)
    await this.#abandon(longMs)
  }

  async #work(passedMs: number): Promise<void> {
    if (passedMs % (12 * hourMs) === 0) await this.#abandon(3 * hourMs)
    const renewed = [...this.#leased].filter(({ endMs }) => endMs === Number.POSITIVE_INFINITY)

    await Promise.all([
      ...renewed.map(({ renew }) => renew()),
      // Only the compaction by age keeps the history of this key from growing.
      this.#group()
        .part('store')
        .submit.put({ key: 'changing', value, ttlMs: null, condition: 'any', caller }),
    ])
  }

  /** Creates leases that nobody renews. Half must expire just before a check, and half just after it. */
  async #abandon(aboutMs: number): Promise<void> {
    const nowMs = this.#cluster.clock.wallMs()
    for (const ttlMs of [aboutMs - toleranceMs, aboutMs + toleranceMs]) {
      await this.#lease(`${nowMs}+${ttlMs}`, ttlMs, nowMs + ttlMs)
    }
  }

  async #lease(name: string, ttlMs: number, endMs: number): Promise<void> {
    for (const [kind, create] of Object.entries(kinds)) {
      this.#leased.add({ ...(await create(this.#group, name, ttlMs)), name: `${kind} ${name}`, endMs })
    }
  }

  #checkLeases(): void {
    const nowMs = this.#cluster.clock.wallMs()
    for (const leased of this.#leased) {
      const isDue = leased.endMs <= nowMs

      if (leased.exists() === isDue) {
        this.mistakes.push(
          `${leased.name} ${isDue ? 'exists' : 'is gone'} at ${new Date(nowMs).toISOString()}`,
        )
      }

      if (isDue && this.#leased.delete(leased)) this.expired += 1
    }
  }

  async #measure(): Promise<number> {
    let bytes = 0
    for await (const chunk of (await this.#group().admin.capture()).snapshot?.chunks ?? []) {
      bytes += chunk.length
    }
    return bytes
  }

  async #restart(nodes: readonly number[]): Promise<void> {
    for (const node of nodes) this.#cluster.kill(node)
    await this.#cluster.repair()
  }

  #advanceTo(wallMs: number): Promise<void> {
    return this.#cluster.clock.advance(wallMs - this.#cluster.clock.wallMs())
  }

  /** Lets time pass until the work is done. */
  async #complete<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    void Promise.allSettled([work]).then(() => {
      isDone = true
    })
    while (!isDone) await this.#cluster.clock.advance(10)
    return work
  }
}

const month = new Month()

test.before(() => month.play())

test('each job runs once at each scheduled time, even across daylight saving changes', () => {
  for (const [name, { times }] of Object.entries(jobs)) {
    const startTimes = month.startTimes.get(name) ?? []
    is(startTimes.length, times.length, `runs of '${name}'`)

    const isPunctual = (dueMs: number, index: number): boolean =>
      dueMs <= (startTimes[index] as number) && (startTimes[index] as number) < dueMs + toleranceMs
    equal(
      times.filter((dueMs, index) => !isPunctual(dueMs, index)).map((ms) => new Date(ms)),
      [],
      name,
    )
  }
})

test('locks, leases and keys last while they are renewed, and otherwise expire on time', () => {
  equal(month.mistakes, [])
  // Each `#abandon` creates six leases, and 62 of its calls fall due: the long one, and all but the last of
  // the twice-daily ones.
  is(month.expired, 372)
})

test('the state stops growing once the history of the store is a week long', () => {
  const [warm = 0, ...later] = month.sizes.slice(7)
  console.log(`Bytes of the state after each day: ${month.sizes.join(' ')}`)

  ok(Math.max(...later) < 1.05 * warm)
})

test.run()
