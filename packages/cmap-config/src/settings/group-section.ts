// Keeps the settings of a group and their keys in this node's map equal. docs/configuration.md has the rules.
//
// Values travel in both directions. A change of the map becomes a command, so that all replicas switch at the same log
// entry. Each node then writes the group's values back into its own map. The difficulty is that a map can hold old values:
// after a restart, Corosync fills it from a file that nobody has updated. So only a change that this node has seen happen
// overrides the group. A value that it merely finds at a start counts only if nobody has ever changed that setting. The
// notes in the replica's metadata tell this.

import {
  QuorateError,
  Rejection,
  type Replica,
  type SettingsSection,
  type SettingValue,
  type SettingValues,
} from '@quorate/core'
import { settingRecordKey } from '@quorate/core/internal'
import { CorosyncError } from '@quorate/corosync-ffi'
import { pause } from '@quorate/lease/internal'
import { type ConfigProblem, spellChecker } from '../live-config/problems.ts'
import type { KeyFollower, LocalMap } from './local-map.ts'
import { convertValue, describeRejection, formatValue } from './values.ts'

/** Tells why this node's map and the group do not agree. */
export interface SettingsWarning {
  /**
   * - `rejected`: the value is not valid, or the key is misspelt.
   * - `ignored`: the node has started with a value, but the group keeps its own.
   * - `dropped`: the change has not reached the group, and never will.
   * - `unconfirmed`: the change may or may not have reached the group.
   * - `write-failed`: the group's values cannot be written into the map.
   */
  readonly kind: 'rejected' | 'ignored' | 'dropped' | 'unconfirmed' | 'write-failed'
  /** Name of the setting: `NAME`, or `PART.NAME`. `null` for `write-failed`. */
  readonly name: string | null
  /** The value in the map; `null` if there is none. */
  readonly value: SettingValue | null
  readonly message: string
}

/** The node that has a section. */
export interface SectionHost {
  readonly replica: Replica
  readonly map: LocalMap
  /** Returns how long one read or command may wait for the group, in milliseconds. */
  deadlineMs(): number
  warn(warning: SettingsWarning): void
  /** Called on each node after the group has changed a value. */
  changed?(name: string, value: SettingValue, before: SettingValue): void
  /** Called on the node whose map has changed these values. Their names lack the section's prefix. */
  passedOn?(after: SettingValues, before: SettingValues): void
}

/** The last change of a setting that has come through a node's map, or from an operator. */
interface Origin {
  readonly value: SettingValue
  readonly source: 'default' | 'command' | 'map' | 'file'
  /** Name of the identity; `null` unless `change` was called. */
  readonly by: string | null
  readonly node: number
  readonly atMs: number
  /** The last value that the group has taken from a corosync.conf. */
  readonly fromFile?: SettingValue | undefined
}

/**
 * A record in the replica's metadata, which exists once somebody has set the setting, even to its default. The command
 * `$settings` creates an empty one, so that no change can lack it.
 */
export type Note = Origin | { readonly [Field in keyof Origin]?: undefined }

/** New values by property, as the map or the operator gave them. `undefined` restores the default. */
type Changes = ReadonlyMap<string, SettingValue | undefined>
type Change = readonly [property: string, value: SettingValue | undefined]

/** The group's settings at one moment. */
type Group = Pick<SettingsSection, 'schema' | 'values'>

/** A value in the map that is not used. It stays there until somebody changes the setting. */
interface RejectedValue extends ConfigProblem {
  /** The setting's note at the time of the rejection. */
  readonly note: Note | undefined
}

/** Pause before a node asks the group again, in milliseconds. */
const retryMs = 1_000

/** A property is the name of a setting without the prefix of its section. */
export class GroupSection implements KeyFollower {
  readonly keys: readonly string[]
  readonly #host: SectionHost
  readonly #section: SettingsSection
  readonly #closing = new AbortController()
  readonly #ends: readonly (() => void)[]
  readonly #rejections = new Map<string, RejectedValue>()
  /** Changes of the map that the group has not responded to yet, oldest first. */
  readonly #inFlight = new Set<Changes>()
  /** Settles when all changes of the map so far have been passed on. */
  #lastChange: Promise<void> = Promise.resolve()
  /** The map's values at the last start, until they have been compared with the group's. */
  #atStart: Changes | null = null
  /** The settings when this replica was last up to date; `null` before the first time. */
  #known: Group | null = null

  constructor(host: SectionHost, section: SettingsSection) {
    const { replica } = host
    this.#host = host
    this.#section = section
    this.keys = section.names.map((property) => this.#toKey(property))
    const follow = (): void => this.#followGroup()
    this.#ends = [
      replica.subscribe(() => section.values, follow),
      replica.on('primary', follow),
      replica.on('metadata', follow),
    ]
  }

  /** True until the group has had the chance to take the values with which this node's map started. */
  get isStarting(): boolean {
    return this.#known === null || this.#atStart !== null
  }

  /** Keys of the map whose values are not used, including misspelt ones. */
  get problems(): readonly ConfigProblem[] {
    return [...this.#rejections.values(), ...this.misspelt]
  }

  get misspelt(): readonly ConfigProblem[] {
    const { map } = this.#host
    const { schema } = this.#section
    // Settings are flat, so a deeper key belongs to somebody else.
    const unknown = [...map.keys]
      .filter((key) => key.startsWith(this.#toKey('')) && !this.keys.includes(key))
      .map((key) => this.#toProperty(key))
      .filter((property) => !property.includes('.'))
    if (schema === null || unknown.length === 0) return []
    return [...spellChecker(schema.standard)(unknown)].map(([property, reason]) => {
      const key = this.#toKey(property)
      return { key, value: map.get(key), reason }
    })
  }

  findNote(property: string): Note | undefined {
    return this.#host.replica.metadata.records.get(this.#toNoteKey(property)) as Note | undefined
  }

  /**
   * Changes a setting for an operator, who waits for the result.
   *
   * @param given `undefined` restores the default
   * @throws {Rejection} the value is rejected; the message is the reason
   */
  async change(property: string, given: SettingValue | undefined, by: string): Promise<void> {
    const { valid, rejected } = validate(new Map([[property, given]]), await this.#readGroup())
    if (rejected.size > 0) throw new Rejection('invalid-settings', rejected.get(property))
    await this.#commit(valid, () => (given === undefined ? 'default' : 'command'), by)
  }

  started(): void {
    this.#rejections.clear()
    this.#start(this.keys)
  }

  changed(keys: readonly string[], source: 'map' | 'file'): void {
    const changes = this.#readMap(keys)
    if (changes.size > 0) {
      if (this.#atStart !== null)
        this.#atStart = new Map([...this.#atStart].filter(([each]) => !changes.has(each)))
      this.#inFlight.add(changes)
      // The default TTL of a lease is long enough to survive the failure of another host.
      const untilMs = performance.now() + this.#host.replica.status.leaseMs
      this.#lastChange = this.#lastChange.then(async () => {
        await this.#passOn(changes, source, untilMs).catch((error) => this.#drop(changes, error))
        this.#inFlight.delete(changes)
        this.#writeBack()
      })
    }
    this.#writeBack()
  }

  close(): void {
    this.#closing.abort()
    for (const end of this.#ends) end()
  }

  // ---- From the map to the group

  #start(keys: readonly string[]): void {
    const isComparing = this.#atStart !== null
    this.#atStart = this.#readMap(keys.filter((key) => this.#host.map.get(key) !== undefined))
    if (!isComparing) void this.#compareStart()
  }

  /** Waits for the group, however long that takes. The write-back starts afterwards. */
  async #compareStart(): Promise<void> {
    while (this.#atStart !== null && !this.#hasEnded) {
      let found: Changes = this.#atStart
      try {
        await this.#host.replica.ready({ signal: this.#closing.signal })
        const group = await this.#readGroup()
        // The map may have changed meanwhile, or Corosync may have restarted.
        found = this.#atStart
        await this.#offer(found, group)
        await this.#forgetRemoved()
      } catch (error) {
        // The replica reports itself why it cannot commit.
        if (canPass(error)) {
          await this.#pause()
          continue
        }
        this.#drop(found, error)
      }
      if (this.#atStart === found) this.#atStart = null
    }
    this.#followGroup()
  }

  /** The values of a start may be old. So the group takes only those for settings that nobody has ever changed. */
  async #offer(found: Changes, group: Group): Promise<void> {
    const fresh = new Map<string, SettingValue | undefined>()
    const due = new Map(this.#selectDue(found, group))
    const { rejected } = validate(due, group)
    for (const change of due) {
      const [property, given] = change
      const value = convert(change, group)
      const current = group.values[property]
      if (value === current) continue
      const isWriteBack = this.#host.map.hasWritten(this.#toKey(property), value)
      // The default of an earlier version may no longer be valid, which is nobody's mistake.
      if (isWriteBack && rejected.has(property)) continue
      if (this.findNote(property) === undefined) fresh.set(property, given)
      else if (!isWriteBack)
        this.#warn(
          'ignored',
          change,
          `This node has started with ${this.#toName(property)} = ${formatValue(given)}, but the group keeps ${formatValue(current)}. Correct corosync.conf, or change the setting while the node runs`,
        )
    }
    await this.#submitValid(fresh, group, 'file')
  }

  /**
   * Repeats a change until `untilMs`, because nobody who changes a map gets an error. It then gives up, so that the
   * change does not take effect by surprise after a long outage.
   */
  async #passOn(changes: Changes, source: 'map' | 'file', untilMs: number): Promise<void> {
    // Another node has passed this value on before. This node may have missed that reload.
    const isTaken = ([property, given]: Change, group: Group): boolean =>
      source === 'file' &&
      given !== undefined &&
      convert([property, given], group) === this.findNote(property)?.fromFile
    // The group's values when the first attempt failed. A retry does not overwrite what others have set since.
    let before: SettingValues | undefined
    const isOvertaken = ([property, given]: Change, group: Group): boolean =>
      before !== undefined &&
      ![before[property], convert([property, given], group)].includes(group.values[property])
    let unconfirmed: QuorateError | undefined
    for (;;) {
      try {
        // Without a majority, this read fails. So no command waits in the replica.
        const group = await this.#readGroup()
        const fresh = this.#selectDue(changes, group).filter((change) => !isTaken(change, group))
        const overtaken = fresh.filter((change) => isOvertaken(change, group))
        await this.#submitValid(new Map(fresh.filter((change) => !overtaken.includes(change))), group, source)
        return this.#drop(
          new Map(overtaken),
          unconfirmed ?? 'Somebody else has changed the setting meanwhile',
        )
      } catch (error) {
        if (!canPass(error)) throw error
        if (error.outcome === 'unknown') unconfirmed = error
        if (this.#hasEnded || performance.now() >= untilMs) throw unconfirmed ?? error
      }
      before ??= this.#known?.values
      await this.#pause()
    }
  }

  /** Returns the changes that this replica must pass on now. A setting of a later version waits for the switch. */
  #selectDue(changes: Changes, { schema }: Group): Change[] {
    return this.#isInCharge ? [...changes].filter(([property]) => schema?.fields.has(property)) : []
  }

  async #submitValid(changes: Changes, group: Group, source: 'map' | 'file'): Promise<void> {
    const { valid, rejected } = validate(changes, group)
    for (const [property, reason] of rejected) this.#reject([property, changes.get(property)], reason)
    if (rejected.size === changes.size) return
    await this.#commit(valid, (property) => (changes.get(property) === undefined ? 'default' : source), null)
    this.#host.passedOn?.(valid, pick(group.values, Object.keys(valid)))
  }

  async #commit(
    values: SettingValues,
    findSource: (property: string) => Origin['source'],
    by: string | null,
  ): Promise<void> {
    await this.#section.change(values, { deadlineMs: this.#host.deadlineMs() })
    const origin = { by, node: this.#host.replica.status.self.nodeid, atMs: Date.now() }
    const noting = Object.entries(values).map(([property, value]) => {
      const source = findSource(property)
      return this.#updateNote(property, (old) => ({
        ...origin,
        source,
        value,
        fromFile: source === 'file' ? value : old?.fromFile,
      }))
    })
    await Promise.all(noting).catch((cause) => {
      const message = `The value has changed, but its origin could not be recorded: ${cause.message}`
      throw new QuorateError('DeadlineExceeded', message, { outcome: 'unknown', cause })
    })
  }

  #updateNote(property: string, replace: (old: Note | undefined) => Note | undefined): Promise<unknown> {
    const { replica, deadlineMs } = this.#host
    const call = { deadlineMs: deadlineMs() }
    return replica.metadata.update(this.#toNoteKey(property), (old) => replace(old as Note | undefined), call)
  }

  #reject(change: Change, reason: string): void {
    const [property, value] = change
    // A deleted key needs no correction: the write-back restores it.
    if (value !== undefined)
      this.#rejections.set(property, {
        key: this.#toKey(property),
        value,
        reason,
        note: this.findNote(property),
      })
    this.#warn('rejected', change, describeRejection(this.#toName(property), value, reason))
  }

  #drop(changes: Changes, error: unknown): void {
    if (this.#hasEnded) return
    const reason = error instanceof Error ? error.message : `${error}`
    for (const change of changes) {
      const [property, value] = change
      const subject = `The change of ${this.#toName(property)} to ${value === undefined ? 'its default' : formatValue(value)}`
      if (error instanceof Rejection || isFault(error)) this.#reject(change, reason)
      else if (error instanceof QuorateError && error.outcome === 'unknown')
        this.#warn(
          'unconfirmed',
          change,
          `${subject} is not confirmed. Check the value when this node can commit. ${reason}`,
        )
      else
        this.#warn('dropped', change, `${subject} is dropped. Repeat it when this node can commit. ${reason}`)
    }
  }

  #warn(kind: SettingsWarning['kind'], [property, value]: Change, message: string): void {
    this.#host.warn({ kind, name: this.#toName(property), value: value ?? null, message })
  }

  // ---- From the group to the map

  async #readGroup(): Promise<Group> {
    const { replica, deadlineMs } = this.#host
    await replica.barrier({ deadlineMs: deadlineMs(), signal: this.#closing.signal })
    const { schema, values } = this.#section
    this.#known ??= { schema, values }
    return { schema, values }
  }

  #followGroup(): void {
    const before = this.#known
    if (before === null || this.#hasEnded) return
    // A replica that is not up to date can pass through old values, or return to its initial state.
    const { schema, values } = this.#host.replica.status.primary ? this.#section : before
    this.#known = { schema, values }
    for (const [property, value] of Object.entries(values)) {
      const old = before.values[property]
      if (old !== undefined && old !== value) this.#host.changed?.(this.#toName(property), value, old)
    }
    if (schema !== before.schema) this.#followSwitch(before.values, values)
    this.#writeBack()
  }

  /** Deletes the notes and write-backs of removed settings. Any other value may be meant for a new local setting. */
  async #forgetRemoved(): Promise<void> {
    for (const property of this.#section.removedNames) {
      const key = this.#toKey(property)
      if (this.#host.map.mayHaveWritten(key)) this.#write((map) => map.write(key, undefined))
      if (this.findNote(property) !== undefined) await this.#updateNote(property, () => undefined)
    }
  }

  /** For new settings, the switch counts as a start. */
  #followSwitch(before: SettingValues, values: SettingValues): void {
    this.#rejections.clear()
    const added = Object.keys(values).filter((property) => !Object.hasOwn(before, property))
    const starting = [...(this.#atStart?.keys() ?? []), ...added]
    this.#start(starting.map((property) => this.#toKey(property)))
  }

  #writeBack(): void {
    for (const [property, { key, value, note }] of this.#rejections)
      if (this.#host.map.get(key) !== value || this.findNote(property) !== note)
        this.#rejections.delete(property)
    const find = (key: string): SettingValue | undefined => {
      const property = this.#toProperty(key)
      const isOpen = this.#atStart !== null || [...this.#inFlight].some((changes) => changes.has(property))
      return isOpen || this.#rejections.has(property) ? undefined : this.#known?.values[property]
    }
    this.#write((map) => map.writeBack(this.keys, find))
  }

  #write(write: (map: LocalMap) => Promise<void>): void {
    if (this.#hasEnded || !this.#isInCharge) return
    write(this.#host.map).catch((error) => {
      // The node starts over when the daemon is back.
      if (this.#hasEnded || (error instanceof CorosyncError && error.code === 'CS_ERR_LIBRARY')) return
      const message = `The group's settings cannot be written into this node's map: ${error.message}`
      this.#host.warn({ kind: 'write-failed', name: null, value: null, message })
    })
  }

  /**
   * Only one replica may follow a node's map. Otherwise, each would take the other's write-back for a change, and could
   * undo a later one. A node has at most one replica that is no learner, so learners give way. Among learners, the
   * lowest pid wins.
   */
  get #isInCharge(): boolean {
    const { role, self, members, voters, standbys } = this.#host.replica.status
    if (role !== 'learner') return true
    const neighbors = members.filter(({ nodeid, pid }) => nodeid === self.nodeid && pid !== self.pid)
    const hasOnlyLearners = ![...voters.nodeids, ...standbys].includes(self.nodeid)
    return neighbors.every(({ pid }) => hasOnlyLearners && pid > self.pid)
  }

  get #hasEnded(): boolean {
    return this.#closing.signal.aborted || this.#host.replica.status.ended !== null
  }

  /** Resolves early if the section closes. */
  async #pause(): Promise<void> {
    if (!this.#hasEnded) await pause(retryMs, { signal: this.#closing.signal })
  }

  #readMap(keys: readonly string[]): Changes {
    return new Map(keys.map((key) => [this.#toProperty(key), this.#host.map.get(key)]))
  }

  #toName(property: string): string {
    return this.#section.prefix + property
  }

  #toKey(property: string): string {
    return this.#host.map.prefix + this.#toName(property)
  }

  #toProperty(key: string): string {
    return key.slice(this.#toKey('').length)
  }

  #toNoteKey(property: string): string {
    return settingRecordKey(this.#toName(property))
  }
}

/** Returns the value that a change stands for. It may not be valid. */
function convert([property, given]: Change, { schema }: Group): SettingValue {
  const field = schema?.fields.get(property)
  if (field === undefined)
    throw new Rejection('invalid-settings', 'the group runs a version without this setting')
  return given === undefined ? field.default : convertValue(property, field, given)
}

/** Returns the changes that the schema accepts, and its reasons for the others. */
function validate(
  changes: Changes,
  group: Group,
): { readonly valid: SettingValues; readonly rejected: ReadonlyMap<string, string> } {
  const converted = Object.fromEntries([...changes].map((change) => [change[0], convert(change, group)]))
  if (group.schema === null) return { valid: {}, rejected: new Map() }
  const { values, rejected } = group.schema.merge(group.values, converted)
  const accepted = [...changes.keys()].filter((property) => !rejected.has(property))
  return { valid: pick(values, accepted), rejected }
}

const pick = (values: SettingValues, properties: readonly string[]): SettingValues =>
  Object.fromEntries(Object.entries(values).filter(([property]) => properties.includes(property)))

/** Returns whether the same values would cause this error again. */
const isFault = (error: unknown): boolean =>
  error instanceof QuorateError && ['BadOption', 'Unserializable', 'CommandFailed'].includes(error.code)

/** Returns whether a later attempt may succeed. */
const canPass = (error: unknown): error is QuorateError => error instanceof QuorateError && !isFault(error)
