// The identities of a group's clients, and the credentials that prove them. Each identity is a record in the
// replica's metadata. So all nodes know the same identities, and a node without a majority goes by what it
// last knew.

import { isDeepStrictEqual } from 'node:util'
import type { CredentialInfo, IdentityInfo, Permissions } from '@quorate/client'
import { checkSignalOption, type OnceOptions, type Replica } from '@quorate/core'
import { RequestError } from '../errors.ts'
import { hashToken } from './tokens.ts'

/** A token or a client certificate. */
export interface Credential extends Pick<CredentialInfo, 'kind' | 'expiresAtMs'> {
  /** SHA-256 of the token, or of the certificate in DER, in hexadecimal. */
  readonly sha256: string
}

type StoredCredential = Credential & Pick<CredentialInfo, 'createdAtMs' | 'createdBy'>

interface IdentityRecord extends Permissions {
  readonly credentials: readonly StoredCredential[]
}

/**
 * Remembers a revoked credential. A client repeats the creation of a token if its node is silent. That node
 * may only be paused, and run its copy after the token was revoked. The tombstone is in the identity's own
 * record, so it also stops a copy that has read the record before the token existed.
 */
interface Tombstone {
  readonly id: string
  readonly untilMs: number
}

const tombstoneMs = 86_400_000

/** An identity without credentials no longer exists. Its record stays for its tombstones. */
type StoredRecord = (IdentityRecord | { readonly credentials?: never }) & {
  readonly tombstones?: readonly Tombstone[]
}

const listTombstones = ({ tombstones = [] }: StoredRecord): Tombstone[] =>
  tombstones.filter(({ untilMs }) => untilMs > Date.now())

/** The identity for which a credential stands. */
export interface Holder extends Permissions, Pick<Credential, 'expiresAtMs'> {
  readonly name: string
}

/** Permissions of root on a host of the group. */
export const allPermissions: Permissions = { role: 'operator', prefixes: null }

/** Maximum number of valid credentials of one identity. */
const credentialsMax = 100

const keyPrefix = 'identity/'

/**
 * Each delegation is a record with this prefix. It acts under root's name, so that it can continue root's
 * sessions.
 */
export const delegationPrefix = 'operator.'

const nameDelegation = (sha256: string): string => delegationPrefix + shortId({ sha256 })

/** Expiry goes by this host's clock, because the group's clock stops without a majority. */
export const hasExpired = ({ expiresAtMs }: Pick<Credential, 'expiresAtMs'>): boolean =>
  expiresAtMs !== null && expiresAtMs <= Date.now()

export class Identities {
  readonly #replica: Replica
  readonly #deadlineMs: () => number
  /** The metadata from which `#holders` was made. */
  #indexed: ReadonlyMap<string, unknown> | null = null
  /** By the kind and the hash of their credential. */
  readonly #holders: Record<Credential['kind'], Map<string, Holder>> = {
    token: new Map(),
    certificate: new Map(),
  }
  /** Tokens that only this node knows, by their hashes. */
  readonly #local = new Map<string, Holder>()

  constructor(replica: Replica, deadlineMs: () => number) {
    this.#replica = replica
    this.#deadlineMs = deadlineMs
  }

  /** Returns the holder of a credential, as far as this replica knows. The credential may have expired. */
  find(kind: Credential['kind'], sha256: string): Holder | undefined {
    const { records } = this.#replica.metadata
    if (records !== this.#indexed) {
      this.#indexed = records
      for (const holders of Object.values(this.#holders)) holders.clear()
      for (const [name, { role, prefixes, credentials }] of this.#records()) {
        for (const { kind, sha256, expiresAtMs } of credentials) {
          this.#holders[kind].set(sha256, {
            name: name.startsWith(delegationPrefix) ? 'operator' : name,
            role,
            prefixes,
            expiresAtMs,
          })
        }
      }
    }
    return this.#holders[kind].get(sha256) ?? (kind === 'token' ? this.#local.get(sha256) : undefined)
  }

  /** Returns the name of the identity for which a token is valid, as far as this replica knows. */
  findName(token: string): string | undefined {
    const holder = this.find('token', hashToken(token))
    return holder === undefined || hasExpired(holder) ? undefined : holder.name
  }

  /** Returns all identities as far as this replica knows them, sorted by name. */
  list(): IdentityInfo[] {
    return [...this.#records()]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, record]) => describe(name, record))
  }

  /**
   * Returns whether an identity with exactly this role has a valid credential, as far as this replica knows.
   */
  hasRole(role: Permissions['role']): boolean {
    return [...this.#records()].some(([, each]) => each.role === role && !each.credentials.every(hasExpired))
  }

  /**
   * Adds a credential to an identity, and drops its expired ones. Adding the same credential again has no
   * effect. Returns the identity with only this credential.
   *
   * @param permissions `null` if the identity exists, and keeps its permissions
   * @param by name of the identity that asks for this
   * @throws {RequestError} `not-found`, `other-permissions`, `credential-in-use`, `too-many-credentials`
   */
  async add(
    name: string,
    permissions: Permissions | null,
    credential: Credential,
    by: string,
  ): Promise<IdentityInfo> {
    await this.#dropOldRecord()
    const isSame = ({ sha256 }: Credential): boolean => sha256 === credential.sha256
    const record = await this.#update(name, (old) => {
      const { name: holder = name } = this.find(credential.kind, credential.sha256) ?? {}
      if (holder !== name) {
        throw new RequestError(409, 'credential-in-use', 'Another identity has this token. Create a new one')
      }
      const valid = old?.credentials.filter((each) => !hasExpired(each)) ?? []
      const { role, prefixes } = permissions ?? old ?? rejectUnknown(name, 'Give it a role to create it')
      if (valid.length > 0 && (role !== old?.role || !isDeepStrictEqual(prefixes, old.prefixes))) {
        throw otherPermissions(name)
      }
      if (valid.some(isSame)) return old as IdentityRecord
      if (valid.length >= credentialsMax) throw tooManyCredentials(name)
      const added = { ...credential, createdAtMs: Date.now(), createdBy: by }
      return { role, prefixes, credentials: [...valid, added] }
    })
    return describe(name, { ...record, credentials: record.credentials.filter(isSame) })
  }

  /**
   * Adds a token for a client that runs in the same process as the node, such as a test.
   *
   * @throws {RequestError} as `add`
   */
  async addToken(
    name: string,
    token: string,
    { role, prefixes = null, expiresAtMs = null }: TokenOptions,
  ): Promise<void> {
    const credential = { kind: 'token', sha256: hashToken(token), expiresAtMs } as const
    await this.add(name, { role, prefixes }, credential, name)
  }

  /**
   * Creates or renews a delegation. Also deletes one that has expired, because a command that was killed
   * leaves its own.
   *
   * @param permissions `null` only renews it
   * @throws {RequestError} `not-found`
   */
  async delegate(sha256: string, permissions: Permissions | null, expiresAtMs: number): Promise<void> {
    const name = nameDelegation(sha256)
    await this.#update(name, (old): IdentityRecord => {
      const { role, prefixes } =
        permissions ?? old ?? rejectUnknown(name, 'Only root can create a delegation')
      const created = old?.credentials[0] ?? { createdAtMs: Date.now(), createdBy: 'operator' }
      return { role, prefixes, credentials: [{ ...created, kind: 'token', sha256, expiresAtMs }] }
    })
    const isOver = (record: IdentityRecord | undefined): boolean =>
      record?.credentials.every(hasExpired) ?? true
    const [over] =
      [...this.#records()].find(([each, record]) => each.startsWith(delegationPrefix) && isOver(record)) ?? []
    if (over !== undefined) await this.#update(over, (old) => (isOver(old) ? undefined : old))
  }

  /** Deletes a delegation, if it exists. */
  async endDelegation(sha256: string): Promise<void> {
    await this.#update(nameDelegation(sha256), () => undefined)
  }

  /** Lets only this node accept a token. This works without a majority, so keep the token's life short. */
  addLocally(sha256: string, holder: Holder): void {
    for (const [each, old] of this.#local) if (hasExpired(old)) this.#local.delete(each)
    this.#local.set(sha256, holder)
  }

  /**
   * Revokes one credential of an identity, or all. The identity ends with its last credential. Returns the
   * identity with the revoked credentials.
   *
   * @throws {RequestError} `not-found`
   */
  async revoke(
    name: string,
    id?: string,
    call: OnceOptions = { deadlineMs: this.#deadlineMs() },
  ): Promise<IdentityInfo> {
    checkSignalOption(call)
    for (const [sha256, holder] of this.#local) {
      if (holder.name === name && id === undefined) this.#local.delete(sha256)
    }
    const isRevoked = (credential: Credential): boolean => id === undefined || shortId(credential) === id
    let revoked!: IdentityRecord
    await this.#update(
      name,
      (found) => {
        const old = found ?? rejectUnknown(name, 'Check the list of identities')
        revoked = { ...old, credentials: old.credentials.filter(isRevoked) }
        if (revoked.credentials.length === 0) {
          throw new RequestError(404, 'not-found', `'${name}' has no credential with the id '${id}'`)
        }
        const credentials = old.credentials.filter((each) => !isRevoked(each))
        return credentials.length === 0 ? undefined : { ...old, credentials }
      },
      call,
    )
    return describe(name, revoked)
  }

  *#stored(): Iterable<[name: string, record: StoredRecord]> {
    for (const [key, record] of this.#replica.metadata.records) {
      if (key.startsWith(keyPrefix)) yield [key.slice(keyPrefix.length), record as StoredRecord]
    }
  }

  *#records(): Iterable<[name: string, record: IdentityRecord]> {
    for (const [name, record] of this.#stored()) if (record.credentials !== undefined) yield [name, record]
  }

  /**
   * Deletes one record that has only expired tombstones. Each new credential does this, so they cannot pile
   * up.
   */
  async #dropOldRecord(): Promise<void> {
    for (const [name, record] of this.#stored()) {
      if (record.credentials === undefined && listTombstones(record).length === 0) {
        return void (await this.#update(name, (old) => old))
      }
    }
  }

  /** @throws {RequestError} `credential-in-use`: `change` has added a credential that was revoked */
  async #update<T extends IdentityRecord | undefined>(
    name: string,
    change: (old: IdentityRecord | undefined) => T,
    call: OnceOptions = { deadlineMs: this.#deadlineMs() },
  ): Promise<T> {
    let changed!: T
    const changeStored = (found: unknown): StoredRecord | undefined => {
      const stored = (found ?? {}) as StoredRecord
      const { tombstones: _, ...old } = stored
      changed = change(old.credentials && (old as IdentityRecord))
      // Root creates a delegation for each of its commands, and only at its own node.
      return name.startsWith(delegationPrefix) ? changed : addTombstones(stored, changed)
    }
    await this.#replica.metadata.update(keyPrefix + name, changeStored, call)
    return changed
  }
}

/**
 * Returns a changed record with a tombstone for each credential that it has lost. It keeps the newest
 * hundred.
 */
function addTombstones(before: StoredRecord, after: IdentityRecord | undefined): StoredRecord | undefined {
  const kept = new Set(after?.credentials.map(shortId))
  const tombstones = listTombstones(before)
  if (tombstones.some(({ id }) => kept.has(id))) {
    throw new RequestError(409, 'credential-in-use', 'This token was revoked. Create a new one')
  }
  for (const credential of before.credentials ?? []) {
    const id = shortId(credential)
    // Even an expired one needs it, because a late copy would count its TTL anew.
    if (!kept.has(id)) tombstones.push({ id, untilMs: Date.now() + tombstoneMs })
  }
  if (tombstones.length === 0) return after
  tombstones.splice(0, tombstones.length - credentialsMax)
  return after === undefined ? { tombstones } : { ...after, tombstones }
}

/** The options of `Identities.addToken`. By default, the token has no restrictions and never expires. */
export interface TokenOptions
  extends Pick<Permissions, 'role'>,
    Partial<Pick<Permissions, 'prefixes'> & Pick<Credential, 'expiresAtMs'>> {}

/**
 * Names a credential for people. It is a hash of the hash, so that lists and logs show no part of the hash.
 */
const shortId = ({ sha256 }: Pick<Credential, 'sha256'>): string => hashToken(sha256).slice(0, 12)

const describe = (name: string, { role, prefixes, credentials }: IdentityRecord): IdentityInfo => ({
  name,
  role,
  prefixes,
  credentials: credentials.map((credential) => {
    const { kind, expiresAtMs, createdAtMs, createdBy } = credential
    return { id: shortId(credential), kind, expiresAtMs, createdAtMs, createdBy }
  }),
})

function rejectUnknown(name: string, advice: string): never {
  throw new RequestError(404, 'not-found', `There is no identity '${name}'. ${advice}`)
}

/** Sessions and attempts belong to a name, so a weaker credential could use those of a stronger one. */
const otherPermissions = (name: string): RequestError =>
  new RequestError(
    409,
    'other-permissions',
    `'${name}' exists with other permissions. Leave out the role and the prefixes to keep them, revoke the identity first, or choose another name`,
  )

const tooManyCredentials = (name: string): RequestError =>
  new RequestError(
    409,
    'too-many-credentials',
    `'${name}' already has ${credentialsMax} tokens and certificates. Revoke some of them`,
  )
