// The registry of all settings on a node, whether the machine, the server or a service declares them.
//
// Settings are declared in sections (see section.ts). The names in a section share a prefix, which is either
// empty or ends with a dot, as in `locks.`. If a service declares a section in its `setup`, that version of
// the service is the section's owner, and the section is only active while the owner is running.
//
// Operators can also write to Corosync's map directly, which bypasses validation. A key with an unknown name
// or an invalid value is ignored, and reported as a problem.

import { isDeepStrictEqual } from 'node:util'
import type { Setting, SettingValue } from '@quorate/client'
import { type ConfigProblem, type LiveConfig, liveConfig, tuneReplica } from '@quorate/cmap-config'
import { describeProblems, type GroupSection } from '@quorate/cmap-config/internal'
import type { OnceOptions } from '@quorate/core'
import { checkOnceOptions } from '@quorate/core/internal/tools'
import leven from 'leven'
import type { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { SettingsOwner } from '../../service/service-node.ts'
import { findConflict, parseFields } from './fields.ts'
import { NodeSection } from './node-section.ts'
import { boundKinds, createBoundsSchema, restrictTuning, tryBound } from './replica.ts'
import { formatValue, type Section, type SectionSetting, type SettingsHost } from './section.ts'
import { createMetadataSection, SharedSection } from './shared-section.ts'

/** Values in a node's status report are truncated to this many characters. */
const reportedLengthMax = 100

/** Maximum edit distance at which an unknown name is taken for a typo. */
const typoDistanceMax = 3

export class Settings {
  readonly #host: SettingsHost

  /** Every section, including those that are inactive or have no owner. */
  readonly #ownerBySection = new Map<Section, SettingsOwner | undefined>()

  /** The live configurations that supply the values of the per-node sections. */
  readonly #configs: { close(): Promise<void> }[] = []

  /** The current problems that are already in the timeline. */
  #recordedProblems: readonly ConfigProblem[] = []

  #hasStarted = false

  constructor(host: SettingsHost) {
    this.#host = host

    for (const machineSection of host.replica.internals.settingsSections) {
      this.#register(new SharedSection(host, machineSection))
    }
  }

  /**
   * Declares per-node settings.
   *
   * @throws {TypeError} if the schema is not suitable for settings, or a name is already declared
   */
  async addForNode<Schema extends z.ZodObject>(
    prefix: string,
    schema: Schema,
    owner?: SettingsOwner,
  ): Promise<LiveConfig<z.output<Schema>>> {
    // Validate the schema up front, because `liveConfig` would fail with a less helpful message.
    parseFields(prefix, schema)

    const { map } = this.#host
    const config = await liveConfig({
      map: map.source,
      prefix: map.prefix + prefix,
      schema: schema as z.ZodObject,
      invalid: () => this.#recordNewProblems(),
    })
    this.#configs.push(config)

    const section = new NodeSection(this.#host, prefix, schema, {
      read: () => config.value,
      problems: () => config.problems,
      tryValue: (property, value) => findConflict(schema, { ...config.value, [property]: value }),
      subscribe: (listener) => config.on('change', listener),
    })
    this.#register(section, owner)

    return config as LiveConfig<z.output<Schema>>
  }

  /** Declares the replica's limits and timeouts as per-node settings. */
  async addForReplica(): Promise<void> {
    const { replica, map } = this.#host

    // Read the defaults before the values in the map override them.
    const defaults = replica.admin.bounds
    const tuning = await tuneReplica(restrictTuning(replica), map.source, {
      prefix: map.prefix,
      warning: () => this.#recordNewProblems(),
    })
    this.#configs.push(tuning)

    for (const kind of boundKinds) {
      const section = new NodeSection(this.#host, `${kind}.`, createBoundsSchema(kind, defaults[kind]), {
        read: () => ({ ...replica.admin.bounds[kind] }),
        problems: () => tuning.problems.filter(({ key }) => key.startsWith(map.prefix + kind)),
        tryValue: (property, value) => tryBound(replica, kind, property, value),
        subscribe: (listener) => replica.on('tuned', listener),
      })
      this.#register(section)
    }
  }

  /**
   * Declares group settings that no reducer reads, and stores them in the replica's metadata.
   *
   * @returns a function that reads the values known to this replica. It returns `null` while the initial
   * values may still arrive from corosync.conf
   */
  addForServer<Schema extends z.ZodObject>(prefix: string, schema: Schema): () => z.output<Schema> | null {
    const replicated = createMetadataSection(this.#host.replica, prefix, schema)
    const section = new SharedSection(this.#host, replicated)
    this.#register(section)

    return () => (section.group.isStarting ? null : (replicated.values as z.output<Schema>))
  }

  /** Starts to synchronize the group settings with the map. Call this once all of them have been declared. */
  start(): void {
    this.#hasStarted = true

    const problemRecorder = { keys: [], changed: () => this.#recordNewProblems() }
    this.#host.map.follow([...this.#groupSections, problemRecorder])
  }

  /** Returns all settings with the values that this node currently knows, sorted by name. */
  list(): Setting[] {
    const problems = this.#collectProblems()

    return this.#activeSections
      .flatMap((section) => section.list())
      .map((setting) => withRejection(setting, problems))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /**
   * Returns the per-node settings that differ from their defaults. Record entries, such as tags, have no
   * default and are omitted.
   */
  listChangedOfNode(): Record<string, string> {
    const changed = this.#activeSections
      .filter((section) => section instanceof NodeSection)
      .flatMap((section) => section.list())
      .filter((setting) => setting.default !== null && setting.value !== setting.default)

    return Object.fromEntries(
      changed.map(({ name, value }) => [name, String(value).slice(0, reportedLengthMax)]),
    )
  }

  /** @throws {RequestError} `not-found` if there is no such setting */
  get(name: string): Setting {
    const setting = this.#requireSection(name).find(name) as SectionSetting
    return withRejection(setting, this.#collectProblems())
  }

  /**
   * Changes a setting, and returns it with its new value.
   *
   * @param value the new value, or `undefined` to restore the default
   * @param by name of the identity that makes the change
   * @throws {RequestError} `not-found` if there is no such setting, or `bad-request` if the value is invalid
   * @throws {QuorateError} if this is a group setting and the group cannot commit
   */
  async change(
    name: string,
    value: SettingValue | undefined,
    by: string,
    options: OnceOptions = { deadlineMs: this.#host.replica.status.leaseMs },
  ): Promise<Setting> {
    checkOnceOptions(options)

    await this.#requireSection(name).change(name, value, by, options)
    return this.get(name)
  }

  /** Describes the ignored keys for the node's status. */
  findProblems(): FoundProblem[] {
    const fileFix = this.#host.hasConfFile ? '. If corosync.conf has the value, correct it there, too' : ''

    return this.#collectProblems().map((problem) => {
      const name = this.#toSettingName(problem.key)
      const isDeclared = this.#findSection(name) !== undefined
      const fix = isDeclared
        ? `Run "${cliName()} config set ${name} VALUE" or "${cliName()} config unset ${name}"`
        : `Run "corosync-cmapctl -d ${problem.key}"`

      return {
        code: 'setting-rejected',
        subject: { kind: 'settings', name },
        message: `A value in Corosync's map is not used: ${describeProblems([problem])}`,
        hint: `${fix} on this node${fileFix}`,
      }
    })
  }

  async close(): Promise<void> {
    await using resources = new AsyncDisposableStack()
    for (const resource of [...this.#configs, ...this.#ownerBySection.keys()]) {
      resources.defer(() => resource.close())
    }
  }

  get #activeSections(): Section[] {
    return [...this.#ownerBySection]
      .filter(([, owner]) => owner === undefined || owner.isRunning)
      .map(([section]) => section)
  }

  get #groupSections(): GroupSection[] {
    return this.#activeSections
      .filter((section) => section instanceof SharedSection)
      .map(({ group }) => group)
  }

  /** @throws {TypeError} if one of the section's names is already declared */
  #register(section: Section, owner?: SettingsOwner): void {
    const competitors = this.#listCompetingSections(owner)
    const duplicate = section.list().find(({ name }) => competitors.some((other) => other.find(name)))

    // Even a section with a duplicate is registered, so that it gets closed.
    this.#ownerBySection.set(section, owner)
    owner?.defer(() => {
      const wasRegistered = this.#ownerBySection.delete(section)
      if (wasRegistered) section.close()
    })

    if (duplicate !== undefined) {
      throw new TypeError(`The setting '${duplicate.name}' is declared twice. Rename one of them`)
    }
  }

  /** Returns the sections whose names a new section with this owner must not reuse. */
  #listCompetingSections(owner: SettingsOwner | undefined): Section[] {
    return [...this.#ownerBySection.keys()].filter((section) => {
      // Group sections span all versions of the machine. For a service's settings, it is therefore
      // `trackConfig` that compares the names with those of the matching version.
      if (section instanceof SharedSection) return owner === undefined

      // Two owners never compete: different services have different prefixes, and different versions of a
      // service never run at the same time.
      const otherOwner = this.#ownerBySection.get(section)
      return otherOwner === undefined || otherOwner === owner
    })
  }

  #findSection(name: string): Section | undefined {
    return this.#activeSections.find((section) => section.find(name) !== undefined)
  }

  #requireSection(name: string): Section {
    const section = this.#findSection(name)
    if (section === undefined) throw unknownSettingError(name, this.list())
    return section
  }

  #toSettingName(key: string): string {
    return key.slice(this.#host.map.prefix.length)
  }

  /** Returns one problem for each key in the map that is being ignored. */
  #collectProblems(): ConfigProblem[] {
    // An unknown key is reported by every section whose prefix covers it, so keep only the first report.
    const problemsByKey = new Map<string, ConfigProblem>()

    for (const section of this.#activeSections) {
      for (const problem of section.problems) {
        if (this.#isDeclaredElsewhere(problem.key, section)) continue
        if (!problemsByKey.has(problem.key)) problemsByKey.set(problem.key, problem)
      }
    }

    return [...problemsByKey.values()]
  }

  /** Sections can share a prefix, in which case each mistakes the other's keys for unknown ones. */
  #isDeclaredElsewhere(key: string, section: Section): boolean {
    const name = this.#toSettingName(key)

    return this.#activeSections.some((other) => {
      if (other === section) return false

      // A group section's keys include those of the other machine versions in this build.
      if (other instanceof SharedSection) return other.group.keys.includes(key)
      return other.find(name) !== undefined
    })
  }

  #recordNewProblems(): void {
    if (!this.#hasStarted) return

    // Group sections record the problems with their keys themselves.
    const groupKeys = this.#groupSections.flatMap(({ keys }) => keys)
    const previous = this.#recordedProblems
    this.#recordedProblems = this.#collectProblems().filter(({ key }) => !groupKeys.includes(key))

    for (const problem of this.#recordedProblems) {
      if (previous.some((recorded) => this.#isSameProblem(recorded, problem))) continue

      const message = `A value in this node's map is rejected: ${describeProblems([problem])}`
      this.#host.record('warn', message, { key: problem.key })
    }
  }

  #isSameProblem(recorded: ConfigProblem, current: ConfigProblem): boolean {
    if (recorded.key !== current.key) return false

    // Sections learn of a deletion one at a time. Those that still see the key may reject it for a different
    // reason, which is not a new problem.
    const isDeleted = this.#host.map.get(current.key) === undefined
    return isDeleted || isDeepStrictEqual(recorded, current)
  }
}

function withRejection(setting: SectionSetting, problems: readonly ConfigProblem[]): Setting {
  const problem = problems.find(({ key }) => key === setting.key)
  return { ...setting, rejection: problem === undefined ? null : describeProblems([problem]) }
}

function unknownSettingError(name: string, settings: readonly Setting[]): RequestError {
  const similar = settings.map((setting) => setting.name).filter((known) => areSimilar(name, known))
  const hint = similar.length > 0 ? `Did you mean ${similar.join(' or ')}?` : `See "${cliName()} config ls"`

  return new RequestError(404, 'not-found', `There is no setting ${formatValue(name)}. ${hint}`)
}

/** Returns whether two names differ only by a prefix or a typo. */
function areSimilar(a: string, b: string): boolean {
  return a.endsWith(`.${b}`) || b.endsWith(`.${a}`) || leven(a, b) <= typoDistanceMax
}
