// Ready-made schemas for sections of corosync.conf(5) and cmap_keys(7). Each maps Corosync's key names to
// typed properties, using the readers of sections.ts. Totem is Corosync's membership and ordering protocol,
// in which the nodes pass a token around a ring.

import {
  type ConfigSection,
  configSection,
  type Fields,
  numbered,
  optional,
  type Reader,
  section,
  text,
  transform,
  wholeNumber,
  yesOrNo,
} from './sections.ts'

/** A network link. A value is `undefined` if Corosync does not report it. */
export interface TotemLink {
  readonly link: number
  readonly pingIntervalMs: number | undefined
  readonly pingTimeoutMs: number | undefined
}

/** Settings of the membership protocol; `undefined` if they are not set. */
export interface TotemBounds {
  /** How many times a token is sent again before it counts as lost. */
  readonly tokenRetransmitsBeforeLoss: number | undefined

  /** Time after which a token is sent again. */
  readonly tokenRetransmitMs: number | undefined

  /** Percentage of `tokenMs` after which a slow token is logged. */
  readonly tokenWarningPercent: number | undefined

  readonly holdMs: number | undefined
  readonly joinMs: number | undefined

  /** Upper limit for the random delay before a node sends its join message. */
  readonly sendJoinMsMax: number | undefined

  readonly mergeMs: number | undefined
  readonly downcheckMs: number | undefined

  /** Number of messages that a node may send while it holds the token. */
  readonly messagesMax: number | undefined

  /** Number of messages that may be in flight. */
  readonly windowSize: number | undefined
}

/** Settings in force. */
export interface Totem extends TotemBounds {
  /** Time without a token after which it counts as lost. */
  readonly tokenMs: number

  /** Time to agree on a new membership. */
  readonly consensusMs: number

  readonly links: readonly TotemLink[]
}

/** Settings in corosync.conf; `undefined` for Corosync's default. {@link totem} has the values in force. */
export interface ConfiguredTotem extends TotemBounds {
  readonly clusterName: string | undefined
  readonly transport: string | undefined

  /** Version of corosync.conf, which the nodes compare. */
  readonly configVersion: number | undefined

  readonly tokenMs: number | undefined
  readonly tokenCoefficientMs: number | undefined
  readonly consensusMs: number | undefined
}

const boundsFields: Fields<TotemBounds> = {
  tokenRetransmitsBeforeLoss: ['token_retransmits_before_loss_const', optional(wholeNumber)],
  tokenRetransmitMs: ['token_retransmit', optional(wholeNumber)],
  tokenWarningPercent: ['token_warning', optional(wholeNumber)],
  holdMs: ['hold', optional(wholeNumber)],
  joinMs: ['join', optional(wholeNumber)],
  sendJoinMsMax: ['send_join', optional(wholeNumber)],
  mergeMs: ['merge', optional(wholeNumber)],
  downcheckMs: ['downcheck', optional(wholeNumber)],
  messagesMax: ['max_messages', optional(wholeNumber)],
  windowSize: ['window_size', optional(wholeNumber)],
}

const linkReader = section<Omit<TotemLink, 'link'>>({
  pingIntervalMs: ['knet_ping_interval', optional(wholeNumber)],
  pingTimeoutMs: ['knet_ping_timeout', optional(wholeNumber)],
})

const linksReader = transform(numbered(linkReader), (links) =>
  links.map(([link, fields]) => ({ link, ...fields })),
)

/** The settings in force. Corosync derives some of them from `token`, so one change can affect several. */
export const totem: ConfigSection<Totem> = configSection(
  'runtime.config.totem',
  section<Totem>({
    ...boundsFields,
    tokenMs: ['token', wholeNumber],
    consensusMs: ['consensus', wholeNumber],
    links: ['interface', linksReader],
  }),
)

/** The section `totem` of corosync.conf. */
export const configuredTotem: ConfigSection<ConfiguredTotem> = configSection(
  'totem',
  section<ConfiguredTotem>({
    ...boundsFields,
    clusterName: ['cluster_name', optional(text)],
    transport: ['transport', optional(text)],
    configVersion: ['config_version', optional(wholeNumber)],
    tokenMs: ['token', optional(wholeNumber)],
    tokenCoefficientMs: ['token_coefficient', optional(wholeNumber)],
    consensusMs: ['consensus', optional(wholeNumber)],
  }),
)

/** A node of corosync.conf's node list. */
export interface ConfiguredNode {
  readonly nodeid: number

  /** `undefined` if the node has no name. */
  readonly name: string | undefined

  readonly addresses: LinkAddresses

  /** Votes for quorum. Default: 1. */
  readonly votes: number
}

/** The node list, in the order of the file. */
export interface NodeList {
  readonly nodes: readonly ConfiguredNode[]

  /** This node; `undefined` if it is not in the list. */
  readonly local: ConfiguredNode | undefined
}

const nodeReader: Reader<ConfiguredNode> = transform(
  section({
    nodeid: ['nodeid', wholeNumber],
    name: ['name', optional(text)],
    votes: ['quorum_votes', optional(wholeNumber)],
  }),
  ({ votes = 1, ...fields }, rawNode) => ({ ...fields, votes, addresses: readConfiguredAddresses(rawNode) }),
)

/** The section `nodelist`. */
export const nodeList: ConfigSection<NodeList> = configSection(
  'nodelist',
  transform(
    section({
      nodes: ['node', numbered(nodeReader)],
      localPosition: ['local_node_pos', optional(wholeNumber)],
    }),
    ({ nodes, localPosition }) => ({
      nodes: nodes.map(([, node]) => node),
      local: nodes.find(([position]) => position === localPosition)?.[1],
    }),
  ),
)

/** Settings of votequorum(5). If one is `undefined`, its default applies. */
export interface QuorumSettings {
  readonly provider: string | undefined
  readonly expectedVotes: number | undefined
  readonly twoNode: boolean | undefined
  readonly waitForAll: boolean | undefined
  readonly lastManStanding: boolean | undefined
  readonly lastManStandingWindowMs: number | undefined
  readonly autoTieBreaker: boolean | undefined
  readonly allowDownscale: boolean | undefined

  /** Quorum device: corosync-qdevice(8). */
  readonly device: { readonly model: string | undefined; readonly votes: number | undefined }
}

const deviceReader = section<QuorumSettings['device']>({
  model: ['model', optional(text)],
  votes: ['votes', optional(wholeNumber)],
})

/** The section `quorum` of corosync.conf. */
export const quorum: ConfigSection<QuorumSettings> = configSection(
  'quorum',
  section<QuorumSettings>({
    provider: ['provider', optional(text)],
    expectedVotes: ['expected_votes', optional(wholeNumber)],
    twoNode: ['two_node', optional(yesOrNo)],
    waitForAll: ['wait_for_all', optional(yesOrNo)],
    lastManStanding: ['last_man_standing', optional(yesOrNo)],
    lastManStandingWindowMs: ['last_man_standing_window', optional(wholeNumber)],
    autoTieBreaker: ['auto_tie_breaker', optional(yesOrNo)],
    allowDownscale: ['allow_downscale', optional(yesOrNo)],
    device: ['device', deviceReader],
  }),
)

/** A node that is in the ring, or was in it since this daemon was started. */
export interface RuntimeMember {
  readonly nodeid: number

  /** `joined` or `left`. */
  readonly status: string

  readonly addresses: LinkAddresses

  /** How often the node has joined. */
  readonly joins: number

  /** Version of the node's corosync.conf. */
  readonly configVersion: number
}

/** Reads text such as `r(0) ip(10.0.0.1) r(1) ip(10.1.0.1)`. */
const memberAddressesReader: Reader<LinkAddresses> = transform(text, (line) =>
  Object.fromEntries([...line.matchAll(/r\((\d+)\) ip\(([^)]*)\)/g)].map(([, link, ip]) => [link, ip])),
)

const memberReader = section({
  status: ['status', optional(text)],
  addresses: ['ip', optional(memberAddressesReader)],
  joins: ['join_count', optional(wholeNumber)],
  configVersion: ['config_version', optional(wholeNumber)],
})

/** The section `runtime.members`, sorted by node id. */
export const runtimeMembers: ConfigSection<readonly RuntimeMember[]> = configSection(
  'runtime.members',
  transform(numbered(memberReader), (members) =>
    members
      .map(([nodeid, fields]) => ({ nodeid, ...fields }))
      // Leaves out nodes with missing keys, since Corosync writes the keys one by one.
      .filter((member): member is RuntimeMember => !Object.values(member).includes(undefined)),
  ),
)

/** Addresses by link number, starting at 0. */
export type LinkAddresses = Readonly<Record<number, string>>

/** Reads `ring0_addr`, `ring1_addr`, … of a node in corosync.conf. */
function readConfiguredAddresses(node: unknown): LinkAddresses {
  const addresses: Record<string, string> = {}

  for (const [key, address] of Object.entries(Object(node))) {
    const link = /^ring(\d+)_addr$/.exec(key)?.[1]
    if (link !== undefined) addresses[link] = `${address}`
  }

  return addresses
}
