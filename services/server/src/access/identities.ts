// Manages the identities of a group's clients. An identity is a name with permissions, and clients prove it
// with one of its credentials, which are tokens or certificates.
//
// Identities are replicated, so all nodes know the same ones. Lookups use only the local replica, which lets
// a node without a majority go by what it last knew.

import { isDeepStrictEqual } from 'node:util'
import type { IdentityInfo, Permissions } from '@quorate/client'
import { checkSignalOption, type OnceOptions, type Replica } from '@quorate/core'
import { checkOptions } from '@quorate/util'
import { RequestError } from '../errors.ts'
import {
  type Credential,
  credentialId,
  credentialsMax,
  delegationPrefix,
  type IdentityRecord,
  IdentityStore,
} from './identity-store.ts'
import { hashToken } from './tokens.ts'

export { type Credential, delegationPrefix }

/** The identity that a credential belongs to, and when that credential expires. */
export interface Holder extends Permissions, Pick<Credential, 'expiresAtMs'> {
  readonly name: string
}

/** The options of `Identities.addToken`. By default, the token has no restrictions and never expires. */
export interface TokenOptions
  extends Pick<Permissions, 'role'>,
    Partial<Pick<Permissions, 'prefixes'> & Pick<Credential, 'expiresAtMs'>>,
    PrefixOptions {}

export interface PrefixOptions {
  /** Lets a new identity have a prefix that ends in a letter or digit. `app` then also admits `apple`. */
  readonly allowLongerNames?: boolean | undefined
}

/** The permissions that root has on the group's hosts. */
export const allPermissions: Permissions = { role: 'operator', prefixes: null }

/** Expiry uses this host's clock, because the group's clock stops without a majority. */
export function hasExpired({ expiresAtMs }: Pick<Credential, 'expiresAtMs'>): boolean {
  return expiresAtMs !== null && expiresAtMs <= Date.now()
}

/** The ways in which a token or certificate can stop being valid. */
export const credentialEnds = ['expiry', 'revocation'] as const

export type CredentialEnd = (typeof credentialEnds)[number]

export class Identities {
  readonly #replica: Replica
  readonly #deadlineMs: () => number
  readonly #store: IdentityStore

  /** An index of the stored credentials, by kind and hash. */
  readonly #holders: Record<Credential['kind'], Map<string, Holder>> = {
    token: new Map(),
    certificate: new Map(),
  }

  /** The metadata that the index was built from. The replica replaces this map whenever a record changes. */
  #indexedRecords: ReadonlyMap<string, unknown> | null = null

  /** Tokens that only this node knows, by hash. */
  readonly #localTokens = new Map<string, Holder>()

  constructor(replica: Replica, deadlineMs: () => number) {
    this.#replica = replica
    this.#deadlineMs = deadlineMs
    this.#store = new IdentityStore(replica, deadlineMs)
  }

  /** Returns the holder of a credential, as far as this replica knows. The credential may have expired. */
  find(kind: Credential['kind'], sha256: string): Holder | undefined {
    this.#refreshIndex()

    const holder = this.#holders[kind].get(sha256)
    if (holder === undefined && kind === 'token') return this.#localTokens.get(sha256)
    return holder
  }

  /** Returns the name of the identity for which a token is valid, as far as this replica knows. */
  findName(token: string): string | undefined {
    const holder = this.find('token', hashToken(token))
    return holder === undefined || hasExpired(holder) ? undefined : holder.name
  }

  /** Returns all identities that this replica knows of, sorted by name. */
  list(): IdentityInfo[] {
    return [...this.#store.entries()]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, record]) => describeIdentity(name, record))
  }

  /** Returns whether this replica knows of an identity with exactly this role and a valid credential. */
  hasRole(role: Permissions['role']): boolean {
    return [...this.#store.entries()].some(([, record]) => record.role === role && hasValidCredential(record))
  }

  /**
   * Adds a credential to an identity and drops its expired ones. Adding the same credential again has no
   * effect. Returns the identity, listing only this credential.
   *
   * @param permissions `null` to keep the permissions of an existing identity
   * @param by name of the identity that requested the change
   * @throws {RequestError} `not-found`, `other-permissions`, `open-prefix`, `credential-in-use`, `too-many-credentials`
   */
  async add(
    name: string,
    permissions: Permissions | null,
    credential: Credential,
    by: string,
    { allowLongerNames = false }: PrefixOptions = {},
  ): Promise<IdentityInfo> {
    // Pruning one record for each new credential is enough to keep them from piling up.
    await this.#store.pruneOne()

    const isSame = ({ sha256 }: Credential): boolean => sha256 === credential.sha256
    const record = await this.#store.update(name, (current) => {
      const holder = this.find(credential.kind, credential.sha256)
      if (holder !== undefined && holder.name !== name) {
        throw new RequestError(409, 'credential-in-use', 'Another identity has this token. Create a new one')
      }

      const valid = current?.credentials.filter((existing) => !hasExpired(existing)) ?? []
      const granted = permissions ?? current
      if (granted === undefined) throw unknownIdentity(name, 'Give it a role to create it')

      // All credentials of an identity must have the same permissions. Sessions and attempts belong to a
      // name, so a weaker credential could otherwise use those of a stronger one.
      const { role, prefixes } = granted
      const keepsPermissions = role === current?.role && isDeepStrictEqual(prefixes, current.prefixes)
      if (valid.length > 0 && !keepsPermissions) throw otherPermissions(name)
      if (!keepsPermissions && !allowLongerNames) checkPrefixEnds(prefixes)

      if (valid.some(isSame)) return current as IdentityRecord
      if (valid.length >= credentialsMax) throw tooManyCredentials(name)

      const added = { ...credential, createdAtMs: Date.now(), createdBy: by }
      return { role, prefixes, credentials: [...valid, added] }
    })

    return describeIdentity(name, { ...record, credentials: record.credentials.filter(isSame) })
  }

  /**
   * Adds a token for a client that runs in the same process as the node, such as a test.
   *
   * @throws {RequestError} the same errors as `add`
   */
  async addToken(name: string, token: string, options: TokenOptions): Promise<void> {
    checkOptions(options, { role: true, prefixes: true, expiresAtMs: true, allowLongerNames: true })
    const { role, prefixes = null, expiresAtMs = null, allowLongerNames } = options

    const credential = { kind: 'token', sha256: hashToken(token), expiresAtMs } as const
    await this.add(name, { role, prefixes }, credential, name, { allowLongerNames })
  }

  /**
   * Creates or renews a delegation, which is a short-lived token that acts under root's name and can
   * therefore continue root's sessions.
   *
   * @param permissions `null` to renew an existing delegation
   * @throws {RequestError} `not-found`
   */
  async delegate(sha256: string, permissions: Permissions | null, expiresAtMs: number): Promise<void> {
    const name = delegationName(sha256)
    await this.#store.update(name, (current): IdentityRecord => {
      const granted = permissions ?? current
      if (granted === undefined) throw unknownIdentity(name, 'Only root can create a delegation')

      const { role, prefixes } = granted
      const origin = current?.credentials[0] ?? { createdAtMs: Date.now(), createdBy: 'operator' }
      return { role, prefixes, credentials: [{ ...origin, kind: 'token', sha256, expiresAtMs }] }
    })

    // A CLI command that is killed leaves its delegation behind, so clean up one that has expired.
    const expiredName = this.#findExpiredDelegation()
    if (expiredName !== undefined) {
      await this.#store.update(expiredName, (current) => (hasValidCredential(current) ? current : undefined))
    }
  }

  /** Deletes a delegation, if it exists. */
  async endDelegation(sha256: string): Promise<void> {
    await this.#store.update(delegationName(sha256), () => undefined)
  }

  /** Adds a token that only this node accepts. It works without a majority, so give the token a short TTL. */
  addLocally(sha256: string, holder: Holder): void {
    for (const [hash, existing] of this.#localTokens) {
      if (hasExpired(existing)) this.#localTokens.delete(hash)
    }

    this.#localTokens.set(sha256, holder)
  }

  /**
   * Revokes one of an identity's credentials, or all of them if `id` is omitted. The identity is deleted
   * along with its last credential. Returns the identity, listing only the revoked credentials.
   *
   * @throws {RequestError} `not-found`
   */
  async revoke(
    name: string,
    id?: string,
    call: OnceOptions = { deadlineMs: this.#deadlineMs() },
  ): Promise<IdentityInfo> {
    checkSignalOption(call)
    if (id === undefined) this.#revokeLocalTokens(name)

    const isSelected = (credential: Credential): boolean =>
      id === undefined || credentialId(credential) === id
    let revoked!: IdentityRecord

    const removeSelected = (current: IdentityRecord | undefined): IdentityRecord | undefined => {
      if (current === undefined) throw unknownIdentity(name, 'Check the list of identities')

      revoked = { ...current, credentials: current.credentials.filter(isSelected) }
      if (revoked.credentials.length === 0) {
        throw new RequestError(404, 'not-found', `'${name}' has no credential with the id '${id}'`)
      }

      const remaining = current.credentials.filter((credential) => !isSelected(credential))
      return remaining.length === 0 ? undefined : { ...current, credentials: remaining }
    }

    await this.#store.update(name, removeSelected, call)
    return describeIdentity(name, revoked)
  }

  #revokeLocalTokens(name: string): void {
    for (const [sha256, holder] of this.#localTokens) {
      if (holder.name === name) this.#localTokens.delete(sha256)
    }
  }

  #findExpiredDelegation(): string | undefined {
    for (const [name, record] of this.#store.entries()) {
      if (name.startsWith(delegationPrefix) && !hasValidCredential(record)) return name
    }
    return undefined
  }

  #refreshIndex(): void {
    const { records } = this.#replica.metadata
    if (records === this.#indexedRecords) return

    this.#indexedRecords = records
    for (const holders of Object.values(this.#holders)) holders.clear()

    for (const [recordName, { role, prefixes, credentials }] of this.#store.entries()) {
      const name = recordName.startsWith(delegationPrefix) ? 'operator' : recordName
      for (const { kind, sha256, expiresAtMs } of credentials) {
        this.#holders[kind].set(sha256, { name, role, prefixes, expiresAtMs })
      }
    }
  }
}

function delegationName(sha256: string): string {
  return delegationPrefix + credentialId({ sha256 })
}

function hasValidCredential(record: IdentityRecord | undefined): boolean {
  return record !== undefined && !record.credentials.every(hasExpired)
}

function describeIdentity(name: string, record: IdentityRecord): IdentityInfo {
  const credentials = record.credentials.map((credential) => {
    const { kind, expiresAtMs, createdAtMs, createdBy } = credential
    return { id: credentialId(credential), kind, expiresAtMs, createdAtMs, createdBy }
  })
  return { name, role: record.role, prefixes: record.prefixes, credentials }
}

const unknownIdentity = (name: string, hint: string): RequestError =>
  new RequestError(404, 'not-found', `There is no identity '${name}'. ${hint}`)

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

/** A combining mark belongs to the letter before it. */
const endsInLetterOrDigit = /[\p{L}\p{M}\p{N}]$/u

/** @throws {RequestError} `open-prefix` if a prefix admits names that its author has probably not thought of */
function checkPrefixEnds(prefixes: Permissions['prefixes']): void {
  for (const [kind, list] of Object.entries(prefixes ?? {})) {
    const prefix = list.find((candidate) => endsInLetterOrDigit.test(candidate))
    if (prefix === undefined) continue

    const message =
      `The prefix '${prefix}' of ${kind} also admits longer names, such as '${prefix}2'. ` +
      `End it with a separator, as in '${prefix}/'. If you mean those names too, add --allow-longer-names, ` +
      'or allowLongerNames in a request'
    throw new RequestError(400, 'open-prefix', message)
  }
}
