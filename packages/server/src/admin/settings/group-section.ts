// Settings of the group. The replicated state has their values. Each node passes changes of its map on to the group,
// and writes the group's values back into its map: docs/configuration.md.

import type { Setting, SettingValue } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { type ConfigProblem, CorosyncError } from '@quorate/cmap-config'
import { spellChecker } from '@quorate/cmap-config/internal'
import { QuorateError, Rejection } from '@quorate/core'
import type { z } from 'zod'
import { writeAudit } from '../../dispatch/audit.ts'
import { cliName } from '../../service/cli-name.ts'
import type { GroupValues } from '../../service/service-node.ts'
import { type Field, findConflict, formatValue, listFields, readSetting, type Values } from './fields.ts'
import type { KeyFollower } from './local-map.ts'
import { recordChange, rejectValue, type Section, type SettingsHost } from './section.ts'

/** The last change of a setting, as a record in the replica's metadata. It also exists after `unset`. */
interface Note extends NonNullable<Setting['change']>, Pick<Setting, 'source'> {
  readonly value: SettingValue
  /** The last value that the group has taken from a corosync.conf. */
  readonly fromFile?: SettingValue | undefined
}

/** New values by property. `undefined` restores the default. */
type Changes = ReadonlyMap<string, SettingValue | undefined>
type Change = readonly [property: string, value: SettingValue | undefined]

/** A value in the map that is not used. It stays there until somebody changes the setting. */
interface RejectedValue extends ConfigProblem {
  /** The setting's note at the time of the rejection. */
  readonly note: Note | undefined
}

/** Pause before a node asks the group again, in milliseconds. */
const retryMs = 1_000

export class GroupSection implements Section, KeyFollower {
  readonly keys: readonly string[]
  readonly #host: SettingsHost
  readonly #prefix: string
  readonly #schema: z.ZodObject
  readonly #fields: ReadonlyMap<string, Field>
  readonly #values: GroupValues
  readonly #findMisspelt: ReturnType<typeof spellChecker>
  readonly #closing = new AbortController()
  readonly #ends: readonly (() => void)[]
  readonly #rejections = new Map<string, RejectedValue>()
  /** Changes of the map that the group has not responded to yet, oldest first. */
  readonly #inFlight = new Set<Changes>()
  /** Settles when all changes of the map so far have been passed on. */
  #lastChange: Promise<void> = Promise.resolve()
  /** The map's values at the last start, until they have been compared with the group's. */
  #atStart: Changes | null = null
  /** The values when this replica was last up to date; `null` before the first time. */
  #known: Values | null = null
  /** True while the group runs another version of the machine, whose state this build cannot read. */
  #isOtherVersion = false

  /** @param prefix starts the names of the settings. It is empty, or ends with a dot */
  constructor(host: SettingsHost, prefix: string, schema: z.ZodObject, values: GroupValues) {
    this.#host = host
    this.#prefix = prefix
    this.#schema = schema
    this.#fields = listFields(prefix, schema, 'group')
    this.#values = values
    this.#findMisspelt = spellChecker(schema)
    this.keys = [...this.#fields.keys()].map((property) => this.#toKey(property))
    const follow = (): void => this.#followGroup()
    this.#ends = [
      values.subscribe(follow),
      host.replica.on('primary', follow),
      host.replica.on('metadata', follow),
    ]
  }

  /** True until the group has had the chance to take the values with which this node's map started. */
  get isStarting(): boolean {
    return this.#known === null || this.#atStart !== null
  }

  get problems(): readonly ConfigProblem[] {
    const { map } = this.#host
    const properties = [...map.keys].filter((key) => key.startsWith(this.#toKey('')))
    const misspelt = [...this.#findMisspelt(properties.map((key) => this.#toProperty(key)))].map(
      ([property, reason]) => ({ key: this.#toKey(property), value: map.get(this.#toKey(property)), reason }),
    )
    return [...this.#rejections.values(), ...misspelt]
  }

  list(): Omit<Setting, 'rejection'>[] {
    return [...this.#fields.keys()].map((property) => this.#show(property))
  }

  find(name: string): Omit<Setting, 'rejection'> | undefined {
    const property = name.slice(this.#prefix.length)
    return name.startsWith(this.#prefix) && this.#fields.has(property) ? this.#show(property) : undefined
  }

  async change(name: string, given: SettingValue | undefined, by: string): Promise<void> {
    const property = name.slice(this.#prefix.length)
    const { value, reason } = this.#read(property, given)
    if (reason !== undefined) throw rejectValue(name, given, reason)
    const conflict = findConflict(this.#schema, { ...(await this.#readGroup()), [property]: value })
    if (conflict !== null) throw rejectValue(name, given, conflict)
    await this.#commit({ [property]: value }, () => (given === undefined ? 'default' : 'command'), by)
  }

  started(): void {
    const isComparing = this.#atStart !== null
    this.#rejections.clear()
    this.#atStart = this.#readMap(this.keys.filter((key) => this.#host.map.get(key) !== undefined))
    if (!isComparing) void this.#compareStart()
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

  /** Waits for the group, however long that takes. The write-back starts afterwards. */
  async #compareStart(): Promise<void> {
    const { signal } = this.#closing
    while (this.#atStart !== null && !this.#hasEnded) {
      let found: Changes = this.#atStart
      try {
        await this.#host.replica.ready({ signal })
        const group = await this.#readGroup()
        // The map may have changed meanwhile, or Corosync may have restarted.
        found = this.#atStart
        await this.#offer(found, group)
      } catch (error) {
        // The replica reports itself why it cannot commit.
        if (error instanceof QuorateError && !isFault(error)) {
          this.#isOtherVersion = error.code === 'VersionTooOld' || error.code === 'VersionTooNew'
          await pause(retryMs, { signal })
          continue
        }
        this.#drop(found, error)
      }
      if (this.#atStart === found) this.#atStart = null
    }
    this.#followGroup()
  }

  /** The values of a start may be old. So the group takes only those for settings that nobody has ever changed. */
  async #offer(found: Changes, group: Values): Promise<void> {
    const { map } = this.#host
    const fresh = new Map<string, SettingValue | undefined>()
    for (const [property, given] of found) {
      const [name, { value }] = [this.#prefix + property, this.#read(property, given)]
      if (value === group[property]) continue
      if (this.#findNote(property) === undefined && group[property] === this.#fields.get(property)?.default)
        fresh.set(property, given)
      else if (value === undefined || !map.hasWritten(this.#toKey(property), value))
        this.#host.record(
          'warn',
          `This node has started with ${name} = ${formatValue(given)}, but the group keeps ${formatValue(group[property])}. Correct corosync.conf, or use "${cliName()} config set"`,
          { name, ignored: given ?? null, value: group[property] ?? null },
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
    const isTaken = ([property, given]: Change): boolean =>
      source === 'file' &&
      given !== undefined &&
      this.#read(property, given).value === (this.#findNote(property)?.fromFile ?? null)
    // The group's values when the first attempt failed. A retry does not overwrite what others have set since.
    let before: Values | null = null
    const isOvertaken = ([property, given]: Change, group: Values): boolean =>
      before !== null && ![before[property], this.#read(property, given).value].includes(group[property])
    let unconfirmed: QuorateError | undefined
    for (;;) {
      try {
        // Without a majority, this read fails. So no command waits in the replica.
        const group = await this.#readGroup()
        const fresh = [...changes].filter((change) => !isTaken(change))
        const overtaken = fresh.filter((change) => isOvertaken(change, group))
        await this.#submitValid(new Map(fresh.filter((change) => !overtaken.includes(change))), group, source)
        return this.#drop(
          new Map(overtaken),
          unconfirmed ?? 'Somebody else has changed the setting meanwhile',
        )
      } catch (error) {
        if (!(error instanceof QuorateError) || isFault(error)) throw error
        if (error.outcome === 'unknown') unconfirmed = error
        if (this.#hasEnded || performance.now() >= untilMs) throw unconfirmed ?? error
      }
      before ??= this.#known
      await pause(retryMs, { signal: this.#closing.signal })
    }
  }

  async #submitValid(changes: Changes, group: Values, source: 'map' | 'file'): Promise<void> {
    const valid: Record<string, SettingValue> = {}
    for (const [property, given] of changes) {
      const { value, reason } = this.#read(property, given)
      if (reason === undefined) valid[property] = value
      else this.#reject(property, given, reason)
    }
    const properties = Object.keys(valid)
    if (properties.length === 0) return
    const conflict = findConflict(this.#schema, { ...group, ...valid })
    if (conflict !== null) {
      for (const property of properties) this.#reject(property, changes.get(property), conflict)
      return
    }
    await this.#commit(valid, (property) => (changes.get(property) === undefined ? 'default' : source), null)
    const { log, replica } = this.#host
    const text = `has changed the settings ${properties.map((property) => this.#prefix + property).join(', ')}`
    const before = Object.fromEntries(properties.map((property) => [property, group[property]]))
    if (log !== null)
      writeAudit(log, `corosync on node ${replica.status.self.nodeid}`, text, { before, after: valid })
  }

  async #commit(
    values: Values,
    findSource: (property: string) => Note['source'],
    by: string | null,
  ): Promise<void> {
    const { replica, deadlineMs } = this.#host
    await this.#values.submit(values)
    const change = { by, node: replica.status.self.nodeid, atMs: Date.now() }
    const noting = Object.entries(values).map(([property, value]) => {
      const source = findSource(property)
      const replace = (old: unknown): Note => {
        const fromFile = source === 'file' ? value : (old as Note | undefined)?.fromFile
        return { ...change, source, value, fromFile }
      }
      return replica.metadata.update(this.#toNoteKey(property), replace, { deadlineMs: deadlineMs() })
    })
    await Promise.all(noting).catch((cause) => {
      const message = `The value has changed, but its origin could not be recorded: ${cause.message}`
      throw new QuorateError('DeadlineExceeded', message, { outcome: 'unknown', cause })
    })
  }

  #reject(property: string, value: SettingValue | undefined, reason: string): void {
    // A deleted key needs no correction: the write-back restores it.
    if (value !== undefined)
      this.#rejections.set(property, {
        key: this.#toKey(property),
        value,
        reason,
        note: this.#findNote(property),
      })
    const name = this.#prefix + property
    this.#host.record('warn', rejectValue(name, value, reason).message, { name, rejected: value ?? null })
  }

  #drop(changes: Changes, error: unknown): void {
    if (this.#hasEnded) return
    const reason = error instanceof Error ? error.message : `${error}`
    for (const [property, value] of changes) {
      const name = this.#prefix + property
      const change = `The change of ${name} to ${value === undefined ? 'its default' : formatValue(value)}`
      if (error instanceof Rejection) this.#reject(property, value, reason)
      else if (error instanceof QuorateError && error.outcome === 'unknown')
        this.#host.record(
          'warn',
          `${change} is not confirmed. Check it with "${cliName()} config get". ${reason}`,
          { name },
        )
      else
        this.#host.record('warn', `${change} is dropped. Repeat it when this node can commit. ${reason}`, {
          name,
          dropped: value ?? null,
        })
    }
  }

  async #readGroup(): Promise<Values> {
    const values = await this.#values.read({
      deadlineMs: this.#host.deadlineMs(),
      signal: this.#closing.signal,
    })
    this.#known ??= values
    this.#isOtherVersion = false
    return values
  }

  /** A replica that is not up to date can pass through old values, or return to its initial state. */
  #followGroup(): void {
    if (this.#known === null || this.#hasEnded) return
    const [before, values] = [
      this.#known,
      this.#host.replica.status.primary ? this.#values.peek() : this.#known,
    ]
    this.#known = values
    for (const property of this.#fields.keys()) {
      const [old = null, value = null] = [before[property], values[property]]
      if (value !== old)
        recordChange(this.#host, { name: this.#prefix + property, scope: 'group', value }, old)
    }
    this.#writeBack()
  }

  #writeBack(): void {
    for (const [property, { key, value, note }] of this.#rejections)
      if (this.#host.map.get(key) !== value || this.#findNote(property) !== note)
        this.#rejections.delete(property)
    const find = (key: string): SettingValue | undefined => {
      const property = this.#toProperty(key)
      const isOpen = this.#atStart !== null || [...this.#inFlight].some((changes) => changes.has(property))
      return isOpen || this.#rejections.has(property) ? undefined : this.#known?.[property]
    }
    this.#host.map.writeBack(this.keys, find).catch((error) => {
      // The node starts over when the daemon is back.
      if (this.#hasEnded || (error instanceof CorosyncError && error.code === 'CS_ERR_LIBRARY')) return
      this.#host.record(
        'warn',
        `The group's settings cannot be written into this node's map: ${error.message}`,
        {},
      )
    })
  }

  #show(property: string): Omit<Setting, 'rejection'> {
    const { description, isAdvanced, type, default: initial } = this.#fields.get(property) as Field
    const last = this.#findNote(property)
    const value = (this.#isOtherVersion ? last?.value : this.#values.peek()[property]) ?? null
    // An application can also change the value by submitting the machine's command itself.
    const note = last?.value === value ? last : undefined
    return {
      name: this.#prefix + property,
      key: this.#toKey(property),
      description,
      isAdvanced,
      type,
      scope: 'group',
      node: null,
      default: initial,
      value,
      source: note?.source ?? (value === initial || value === null ? 'default' : 'command'),
      change: note === undefined ? null : { by: note.by, node: note.node, atMs: note.atMs },
    }
  }

  #read(property: string, given: SettingValue | undefined): ReturnType<typeof readSetting> {
    const field = this.#fields.get(property) as Field
    return given === undefined
      ? { value: field.default as SettingValue }
      : readSetting(property, field, given)
  }

  #readMap(keys: readonly string[]): Changes {
    return new Map(keys.map((key) => [this.#toProperty(key), this.#host.map.get(key)]))
  }

  #findNote(property: string): Note | undefined {
    return this.#host.replica.metadata.records.get(this.#toNoteKey(property)) as Note | undefined
  }

  get #hasEnded(): boolean {
    return this.#closing.signal.aborted || this.#host.replica.status.ended !== null
  }

  #toKey(property: string): string {
    return this.#host.map.prefix + this.#prefix + property
  }

  #toProperty(key: string): string {
    return key.slice(this.#toKey('').length)
  }

  #toNoteKey(property: string): string {
    return `setting/${this.#prefix}${property}`
  }
}

/** Returns whether the same values would cause this error again. */
const isFault = ({ code }: QuorateError): boolean =>
  ['BadOption', 'InvalidInput', 'Unserializable', 'CommandFailed'].includes(code)
