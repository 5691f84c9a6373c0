// Tells clients which jobs have changed. Many runs may begin in the same second, so one event reports all changes of a
// quarter of a second.

import { type EventFeed, eventText, type Scope } from '@quorate/server'
import type { JobsReplica } from '../machine/machine.ts'

const intervalMs = 250

/** Highest number of unread characters for one client. If there are more, `anyJob` replaces them. */
const unreadMax = 16 * 1024

/** Event that says that any job may have changed. */
const anyJob = eventText('change', { jobs: [] })

interface Subscriber {
  unread: string
  readonly scope: Scope
  readonly wake: () => void
}

export class ChangeFeeds {
  readonly #subscribers = new Set<Subscriber>()
  readonly #ends: readonly (() => void)[]
  #changed = new Set<string>()
  #timer: NodeJS.Timeout | undefined

  constructor(replica: JobsReplica) {
    this.#ends = [
      replica.changes(
        ({ jobs }) => jobs,
        ({ key }) => this.#note(key),
      ),
      replica.changes(
        ({ runs }) => runs,
        ({ before, after }) => this.#note((after ?? before)?.job ?? ''),
      ),
      // Clients also see which nodes can run a job. So a change of a node can concern any job.
      replica.changes(
        ({ nodes }) => nodes,
        () => this.#broadcast(anyJob),
      ),
      replica.on('primary', () => this.#broadcast(anyJob)),
    ]
  }

  open(scope: Scope, wake: () => void): EventFeed {
    const subscriber: Subscriber = { unread: anyJob, scope, wake }
    this.#subscribers.add(subscriber)
    return {
      next() {
        const text = subscriber.unread
        subscriber.unread = ''
        return text
      },
      close: () => void this.#subscribers.delete(subscriber),
    }
  }

  close(): void {
    clearTimeout(this.#timer)
    for (const end of this.#ends) end()
  }

  #note(job: string): void {
    this.#changed.add(job)
    this.#timer ??= setTimeout(() => {
      const jobs = [...this.#changed]
      this.#changed = new Set()
      this.#timer = undefined
      this.#report(jobs)
    }, intervalMs)
  }

  /** Names to each client the changed jobs that it may see. Clients with the same prefixes share the text. */
  #report(changed: readonly string[]): void {
    const texts = new Map<string, string>()
    const format = (jobs: readonly string[]): string =>
      jobs.length === 0 ? '' : eventText('change', { jobs })
    for (const subscriber of this.#subscribers) {
      const { scope } = subscriber
      const key = JSON.stringify(scope.prefixes)
      const text = texts.get(key) ?? format(changed.filter((job) => scope.has(job)))
      texts.set(key, text)
      if (text !== '') send(subscriber, text)
    }
  }

  #broadcast(text: string): void {
    for (const subscriber of this.#subscribers) send(subscriber, text)
  }
}

function send(subscriber: Subscriber, text: string): void {
  subscriber.unread = subscriber.unread.length + text.length > unreadMax ? anyJob : subscriber.unread + text
  subscriber.wake()
}
