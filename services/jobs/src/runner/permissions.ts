// Decides which jobs this node may run. Every user whom Corosync admits can write jobs to the log. So this node runs a
// job only if its own options permit the job.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { userInfo } from 'node:os'
import type { JobSpec } from '@quorate/client'
import type { Credentials } from '@quorate/leased-process'
import { z } from 'zod'
import { jobFields } from '../machine/job-spec.ts'
import { label, labelsOf } from '../machine/nodes.ts'

export const jobKinds = ['command', 'request', 'handler'] as const
export type JobKind = (typeof jobKinds)[number]

export interface PermissionOptions {
  /**
   * Users that may run commands. If a job names no user, its command runs as the first one. Only root can run
   * commands as another user. Default: the user of this process, or none if that is root.
   */
  readonly users?: readonly string[] | undefined
  /** Kinds of jobs that this node runs. Default: all. */
  readonly kinds?: readonly JobKind[] | undefined
  /** Tags of this node, which jobs can require. Default: none. */
  readonly tags?: readonly string[] | undefined
}

export interface User {
  readonly name: string
  readonly home: string
  /** `null` if this process runs as this user. */
  readonly credentials: Credentials | null
}

export class Permissions {
  /** Labels of this node that jobs can need, such as `user root`. The runner adds one for each connected handler. */
  readonly labels: readonly string[]
  readonly permitsHandlers: boolean
  readonly #nodeid: number
  readonly #users: readonly User[]

  /** @throws {Error} a user does not exist, or this process may not run commands as that user */
  constructor(nodeid: number, { users, kinds = jobKinds, tags = [] }: PermissionOptions) {
    const own = ownUser()
    const names = users ?? (process.getuid?.() === 0 ? [] : [own.name])
    this.#nodeid = nodeid
    this.#users = kinds.includes('command')
      ? names.map((name) => (name === own.name ? own : lookUp(name)))
      : []
    this.permitsHandlers = kinds.includes('handler')
    this.labels = [
      label.node(nodeid),
      ...(this.#users.length > 0 ? [label.command] : []),
      ...this.#users.map(({ name }) => label.user(name)),
      ...(kinds.includes('request') ? [label.request] : []),
      ...tags.map(label.tag),
    ]
  }

  /**
   * Checks a job from the log.
   *
   * @param target the only node that may run it, or `null`
   * @throws {Error} it is not valid, or this node does not permit it
   */
  check(given: unknown, target: number | null): JobSpec {
    // Unlike `jobSpec`, `jobFields` accepts contradictory fields, which do no harm here. It also accepts a cron
    // expression without a future time, because such a job can still run by hand.
    const { data: spec, error } = jobFields.safeParse(given)
    if (spec === undefined) throw new Error(`The job is not valid: ${z.prettifyError(error)}`)
    const isPermitted = (needed: string): boolean =>
      this.labels.includes(needed) || (this.permitsHandlers && needed === label.handler(`${spec.handler}`))
    const refused = labelsOf(spec, target).filter((needed) => !isPermitted(needed))
    if (refused.length === 0) return spec
    throw new Error(
      `The configuration of node ${this.#nodeid} does not permit this job: ${refused.join(', ')}`,
    )
  }

  /** Returns the user of a command that was checked. */
  userOf({ user }: JobSpec): User {
    return this.#users.find(({ name }) => user === undefined || name === user) as User
  }
}

function ownUser(): User {
  try {
    const { username: name, homedir: home } = userInfo()
    return { name, home: existing(home), credentials: null }
  } catch {
    // Containers may run as a user that has no name.
    return { name: `${process.getuid?.()}`, home: '/', credentials: null }
  }
}

function lookUp(name: string): User {
  if (process.getuid?.() !== 0)
    throw new Error(
      `Only root can run commands as '${name}': start the service as root, or permit only its own user`,
    )
  const [, , uid, gid, , home = ''] = ask('getent', 'passwd', name).split(':')
  if (uid === undefined || gid === undefined) throw new Error(`There is no user '${name}'`)
  const groups = ask('id', '-G', name)
  // `Number('')` is 0, the group of root.
  if (groups === '') throw new Error(`The groups of '${name}' cannot be read: \`id -G ${name}\` fails`)
  return {
    name,
    home: existing(home),
    credentials: { uid: Number(uid), gid: Number(gid), groups: groups.split(' ').map(Number) },
  }
}

/** Service accounts often have no home directory. */
const existing = (home: string): string => (existsSync(home) ? home : '/')

/**
 * Returns the output of a program, or an empty string if the program fails.
 *
 * @throws {Error} the program cannot be started
 */
function ask(program: string, ...args: string[]): string {
  const { error, status, stdout } = spawnSync(program, args, { encoding: 'utf8' })
  if (error !== undefined) throw error
  return status === 0 ? stdout.trim() : ''
}
