// All settings that a node knows: those of the machine and of the server, and those that its services
// declare.

import { isDeepStrictEqual } from 'node:util'
import type { Setting, SettingValue } from '@quorate/client'
import { type ConfigProblem, type LiveConfig, liveConfig, tuneReplica } from '@quorate/cmap-config'
import { describeProblems, type GroupSection } from '@quorate/cmap-config/internal'
import { checkSignalOption, type OnceOptions, QuorateError } from '@quorate/core'
import leven from 'leven'
import type { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { SettingsOwner } from '../../service/service-node.ts'
import { findConflict, listFields } from './fields.ts'
import { NodeSection } from './node-section.ts'
import { boundKinds, describeBounds, onlySettings } from './replica.ts'
import { formatValue, type Section, type SettingsHost } from './section.ts'
import { keepInMetadata, SharedSection } from './shared-section.ts'

/** Each `prefix` starts the names of the settings, as in `locks.`. It is empty, or ends with a dot. */
export class Settings {
  readonly #host: SettingsHost
  /** All sections, each with its owner if the `setup` of a service has declared it. */
  readonly #owners = new Map<Section, SettingsOwner | undefined>()
  /** The configurations behind the settings of this node. */
  readonly #configs: { close(): Promise<void> }[] = []
  #recorded: readonly ConfigProblem[] = []
  #hasStarted = false

  constructor(host: SettingsHost) {
    this.#host = host
    for (const section of host.replica.internals.settingsSections) this.#add(new SharedSection(host, section))
  }

  /** The sections that are in force. */
  get #sections(): Section[] {
    return [...this.#owners].flatMap(([section, owner]) => (owner?.isRunning === false ? [] : section))
  }

  /** Keys of this node's map whose values are not used, with the reasons. */
  get #problems(): ConfigProblem[] {
    const all = this.#sections.flatMap((section) =>
      section.problems.filter((problem) => !this.#belongsToOther(problem, section)),
    )
    // Each section whose prefix covers an unknown key reports it.
    return all.filter(({ key }, place) => all.findIndex((other) => other.key === key) === place)
  }

  /** Returns the rejected values as items for the list of problems. */
  findProblems(): FoundProblem[] {
    return this.#problems.map((problem) => {
      const { key } = problem
      const name = key.slice(this.#host.map.prefix.length)
      const isKnown = this.#sections.some((section) => section.find(name) !== undefined)
      const command = isKnown
        ? `Run "${cliName()} config set ${name} VALUE" or "${cliName()} config unset ${name}"`
        : `Run "corosync-cmapctl -d ${key}"`
      return {
        code: 'setting-rejected',
        subject: { kind: 'settings', name },
        message: `A value in Corosync's map is not used: ${describeProblems([problem])}`,
        hint: `${command} on this node. If corosync.conf has the value, correct it there, too`,
      }
    })
  }

  /** Declares settings of this node. @throws {TypeError} the schema cannot describe settings */
  async addForNode<Schema extends z.ZodObject>(
    prefix: string,
    schema: Schema,
    owner?: SettingsOwner,
  ): Promise<LiveConfig<z.output<Schema>>> {
    const { map } = this.#host
    // This explains a faulty schema better than `liveConfig` would.
    listFields(prefix, schema)
    const invalid = (): void => this.#recordRejections()
    const config = await liveConfig({
      map: map.source,
      prefix: map.prefix + prefix,
      schema: schema as z.ZodObject,
      invalid,
    })
    this.#configs.push(config)
    const section = new NodeSection(this.#host, prefix, schema, {
      read: () => config.value,
      problems: () => config.problems,
      findConflict: (property, value) => findConflict(schema, { ...config.value, [property]: value }),
      subscribe: (listener) => config.on('change', listener),
    })
    this.#add(section, owner)
    return config as LiveConfig<z.output<Schema>>
  }

  /** Declares the limits and timeouts of the replica. */
  async addForReplica(): Promise<void> {
    const { replica, map } = this.#host
    const opened = replica.admin.bounds
    const warning = (): void => this.#recordRejections()
    const tuning = await tuneReplica(onlySettings(replica), map.source, {
      prefix: map.prefix,
      warning,
    })
    this.#configs.push(tuning)
    for (const kind of boundKinds) {
      const section = new NodeSection(this.#host, `${kind}.`, describeBounds(kind, opened[kind]), {
        read: () => ({ ...replica.admin.bounds[kind] }),
        problems: () => tuning.problems.filter(({ key }) => key.startsWith(map.prefix + kind)),
        findConflict(property, value) {
          // Only the replica knows all conditions, and it checks a value by applying it.
          try {
            replica.admin.tune({ [kind]: { [property]: value } })
            return null
          } catch (error) {
            if (error instanceof QuorateError && error.code === 'BadOption') return error.message
            throw error
          }
        },
        subscribe: (listener) => replica.on('tuned', listener),
      })
      this.#add(section)
    }
  }

  /**
   * Declares settings of the group that no reducer reads. The replica's metadata has their values. Returns a
   * function that returns the values as this replica knows them, or `null` while they may still come from
   * corosync.conf.
   */
  addForServer<Schema extends z.ZodObject>(prefix: string, schema: Schema): () => z.output<Schema> | null {
    const kept = keepInMetadata(this.#host.replica, prefix, schema)
    const section = new SharedSection(this.#host, kept)
    this.#add(section)
    return () => (section.group.isStarting ? null : (kept.values as z.output<Schema>))
  }

  /** Starts to exchange the group's settings with the map. Call it after all of them have been declared. */
  start(): void {
    this.#hasStarted = true
    const check = (): void => this.#recordRejections()
    this.#host.map.follow([...this.#groupSections, { keys: [], changed: check }])
  }

  /** Returns all settings as far as this node knows them, sorted by name. */
  list(): Setting[] {
    const problems = this.#problems
    return this.#sections
      .flatMap((section) => section.list())
      .map((setting) => addRejection(setting, problems))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /**
   * Returns the settings of this node that do not have their default. Entries of records, such as tags, are
   * left out.
   */
  listChangedOfNode(): Record<string, string> {
    const own = this.#sections.flatMap((section) => (section instanceof NodeSection ? section.list() : []))
    const changed = own.filter((each) => each.default !== null && each.value !== each.default)
    return Object.fromEntries(changed.map(({ name, value }) => [name, `${value}`.slice(0, 100)]))
  }

  /** @throws {RequestError} `not-found` */
  get(name: string): Setting {
    return addRejection(this.#findSection(name).find(name) as Setting, this.#problems)
  }

  /**
   * Changes a setting, and returns it.
   *
   * @param value `undefined` restores the default
   * @param by name of the identity
   * @throws {RequestError} `not-found`; `bad-request`: the value is rejected
   * @throws {QuorateError} the setting belongs to the group, which cannot commit
   */
  async change(
    name: string,
    value: SettingValue | undefined,
    by: string,
    call: OnceOptions = { deadlineMs: this.#host.replica.status.leaseMs },
  ): Promise<Setting> {
    checkSignalOption(call)
    await this.#findSection(name).change(name, value, by, call)
    return this.get(name)
  }

  async close(): Promise<void> {
    for (const each of [...this.#owners.keys(), ...this.#configs]) await each.close()
  }

  #add(section: Section, owner?: SettingsOwner): void {
    // Other parts have other prefixes, and other versions never run at the same time. The group's sections
    // span all versions, so `trackConfig` itself compares its names with those of its machine.
    const rivals = [...this.#owners].filter(([other, itsOwner]) =>
      other instanceof SharedSection ? owner === undefined : itsOwner === undefined || itsOwner === owner,
    )
    const twice = section.list().find(({ name }) => rivals.some(([other]) => other.find(name)))
    this.#owners.set(section, owner)
    owner?.defer(() => this.#owners.delete(section) && section.close())
    if (twice !== undefined) {
      throw new TypeError(`The setting '${twice.name}' is declared twice. Rename one of them`)
    }
  }

  #findSection(name: string): Section {
    const section = this.#sections.find((each) => each.find(name) !== undefined)
    if (section !== undefined) return section
    const names = this.list().map((setting) => setting.name)
    const meant = names.filter(
      (each) => name.endsWith(`.${each}`) || each.endsWith(`.${name}`) || leven(name, each) <= 3,
    )
    const hint = meant.length > 0 ? `Did you mean ${meant.join(' or ')}?` : `See "${cliName()} config ls"`
    throw new RequestError(404, 'not-found', `There is no setting ${formatValue(name)}. ${hint}`)
  }

  /** Sections can have the same prefix. A key of one of them is then unknown to the other. */
  #belongsToOther({ key }: ConfigProblem, section: Section): boolean {
    const name = key.slice(this.#host.map.prefix.length)
    // A section of the group also owns the keys of the other versions in this build.
    const owns = (other: Section): boolean =>
      other instanceof SharedSection ? other.group.keys.includes(key) : other.find(name) !== undefined
    return this.#sections.some((other) => other !== section && owns(other))
  }

  /** Records the problems that are new. A section of the group records the rejections of its keys. */
  #recordRejections(): void {
    if (!this.#hasStarted) return
    const groupKeys = this.#groupSections.flatMap(({ keys }) => keys)
    const before = this.#recorded
    this.#recorded = this.#problems.filter(({ key }) => !groupKeys.includes(key))
    for (const problem of this.#recorded) {
      // The sections learn of a deletion one after the other, and each may give another reason until then.
      const isDeleted = this.#host.map.get(problem.key) === undefined
      if (
        before.some((other) => (isDeleted ? other.key === problem.key : isDeepStrictEqual(other, problem)))
      ) {
        continue
      }
      const message = `A value in this node's map is rejected: ${describeProblems([problem])}`
      this.#host.record('warn', message, { key: problem.key })
    }
  }

  get #groupSections(): GroupSection[] {
    return this.#sections.filter((section) => section instanceof SharedSection).map(({ group }) => group)
  }
}

function addRejection(setting: Omit<Setting, 'rejection'>, problems: readonly ConfigProblem[]): Setting {
  const problem = problems.find(({ key }) => key === setting.key)
  return { ...setting, rejection: problem === undefined ? null : describeProblems([problem]) }
}
