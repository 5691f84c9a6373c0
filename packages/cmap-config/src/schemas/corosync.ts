// Ready-made schemas for sections of corosync.conf(5) and cmap_keys(7).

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
  whole,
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

/**
 * Settings in corosync.conf; `undefined` if Corosync's default applies. {@link totem} has the values in
 * force.
 */
export interface ConfiguredTotem extends TotemBounds {
  readonly clusterName: string | undefined
  readonly transport: string | undefined
  /** Version of corosync.conf, which the nodes compare. */
  readonly configVersion: number | undefined
  readonly tokenMs: number | undefined
  readonly tokenCoefficientMs: number | undefined
  readonly consensusMs: number | undefined
}

const bounds: Fields<TotemBounds> = {
  tokenRetransmitsBeforeLoss: ['token_retransmits_before_loss_const', optional(whole)],
  tokenRetransmitMs: ['token_retransmit', optional(whole)],
  tokenWarningPercent: ['token_warning', optional(whole)],
  holdMs: ['hold', optional(whole)],
  joinMs: ['join', optional(whole)],
  sendJoinMsMax: ['send_join', optional(whole)],
  mergeMs: ['merge', optional(whole)],
  downcheckMs: ['downcheck', optional(whole)],
  messagesMax: ['max_messages', optional(whole)],
  windowSize: ['window_size', optional(whole)],
}

const readLink = section<Omit<TotemLink, 'link'>>({
  pingIntervalMs: ['knet_ping_interval', optional(whole)],
  pingTimeoutMs: ['knet_ping_timeout', optional(whole)],
})

const readLinks = transform(numbered(readLink), (links) => links.map(([link, keys]) => ({ link, ...keys })))

/** The settings in force. Corosync derives some of them from `token`, so one change can affect several. */
export const totem: ConfigSection<Totem> = configSection(
  'runtime.config.totem',
  section<Totem>({
    ...bounds,
    tokenMs: ['token', whole],
    consensusMs: ['consensus', whole],
    links: ['interface', readLinks],
  }),
)

/** The section `totem` of corosync.conf. */
export const configuredTotem: ConfigSection<ConfiguredTotem> = configSection(
  'totem',
  section<ConfiguredTotem>({
    ...bounds,
    clusterName: ['cluster_name', optional(text)],
    transport: ['transport', optional(text)],
    configVersion: ['config_version', optional(whole)],
    tokenMs: ['token', optional(whole)],
    tokenCoefficientMs: ['token_coefficient', optional(whole)],
    consensusMs: ['consensus', optional(whole)],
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

const readNode: Reader<ConfiguredNode> = transform(
  section({
    nodeid: ['nodeid', whole],
    name: ['name', optional(text)],
    votes: ['quorum_votes', optional(whole)],
  }),
  ({ votes = 1, ...keys }, given) => ({ ...keys, votes, addresses: configuredAddresses(given) }),
)

/** The section `nodelist`. */
export const nodeList: ConfigSection<NodeList> = configSection(
  'nodelist',
  transform(
    section({ nodes: ['node', numbered(readNode)], own: ['local_node_pos', optional(whole)] }),
    ({ nodes, own }) => ({
      nodes: nodes.map(([, node]) => node),
      local: nodes.find(([position]) => position === own)?.[1],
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

const device = section<QuorumSettings['device']>({
  model: ['model', optional(text)],
  votes: ['votes', optional(whole)],
})

/** The section `quorum` of corosync.conf. */
export const quorum: ConfigSection<QuorumSettings> = configSection(
  'quorum',
  section<QuorumSettings>({
    provider: ['provider', optional(text)],
    expectedVotes: ['expected_votes', optional(whole)],
    twoNode: ['two_node', optional(yesOrNo)],
    waitForAll: ['wait_for_all', optional(yesOrNo)],
    lastManStanding: ['last_man_standing', optional(yesOrNo)],
    lastManStandingWindowMs: ['last_man_standing_window', optional(whole)],
    autoTieBreaker: ['auto_tie_breaker', optional(yesOrNo)],
    allowDownscale: ['allow_downscale', optional(yesOrNo)],
    device: ['device', device],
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
const memberAddresses: Reader<LinkAddresses> = transform(text, (line) =>
  Object.fromEntries([...line.matchAll(/r\((\d+)\) ip\(([^)]*)\)/g)].map(([, link, ip]) => [link, ip])),
)

const readMember = section({
  status: ['status', optional(text)],
  addresses: ['ip', optional(memberAddresses)],
  joins: ['join_count', optional(whole)],
  configVersion: ['config_version', optional(whole)],
})

/** The section `runtime.members`, sorted by node id. */
export const runtimeMembers: ConfigSection<readonly RuntimeMember[]> = configSection(
  'runtime.members',
  transform(numbered(readMember), (all) =>
    all
      .map(([nodeid, keys]) => ({ nodeid, ...keys }))
      // Leaves out nodes with missing keys, since Corosync writes the keys one by one.
      .filter((each): each is RuntimeMember => !Object.values(each).includes(undefined)),
  ),
)

/** Addresses by the number of the link, from 0 on. */
export type LinkAddresses = Readonly<Record<number, string>>

/** Reads `ring0_addr`, `ring1_addr`, … of a node in corosync.conf. */
function configuredAddresses(node: unknown): LinkAddresses {
  const found = Object.entries(Object(node)).flatMap(([key, address]) => {
    const [, link] = /^ring(\d+)_addr$/.exec(key) ?? []
    return link === undefined ? [] : [[link, `${address}`] as const]
  })
  return Object.fromEntries(found)
}
