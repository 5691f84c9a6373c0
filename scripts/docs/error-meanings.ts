// The meanings of the error codes that no type lists. errors.ts finds these codes in the sources, and fails
// if this file lacks one or has one too many.

/** Codes of `RequestError`, and of the other responses in services/server/src/dispatch/failures.ts. */
export const responseMeanings: Readonly<Record<string, string>> = {
  'result-compacted': 'The request was applied, but a compaction dropped what its response needs.',
  'authenticate-failed':
    "The service's function `authenticate` threw an error, or returned something other than a user.",
  'bad-request': 'The request is malformed, or does not fit its schema. The message names the field.',
  'bad-result': 'A query or watch returned something that cannot be sent, such as an iterator.',
  'bad-command': 'A schema or an operation turned the input into a value that the log cannot carry.',
  'body-too-large':
    'The body exceeds the limit of the route, by default 64 KiB, or has more than 65,536 JSON values.',
  conflict: 'The name or the addresses of a joining host do not fit the cluster.',
  'credential-in-use': 'Another identity has this token, or it was revoked.',
  draining: 'This node is draining. Ask another node.',
  forbidden:
    'The role or the prefixes of the identity do not allow this, or a foreign web page sent the request.',
  'identity-needed': 'This needs a token, even with `--dev` or `--insecure`.',
  'in-view': '`quorate fenced`: the node is still a member. Report it again when Corosync has excluded it.',
  internal: 'The service has a bug. The log of the node has the details.',
  'key-reused': 'The `Idempotency-Key` was used for another command or input.',
  'majority-elsewhere':
    'Missing nodes report a majority, so `recover` would replace a working group. Restore the network instead.',
  'memory-full':
    'The command would add to a state that has reached [its limit](limits.md#the-size-of-the-state).',
  'metadata-full': "The group's identities and certificates have reached their limit.",
  'no-ca': 'TLS is not enabled, so there is no CA.',
  'last-copies': 'The playground wipes a node only while the two others are up.',
  'no-handlers': 'This node runs no jobs with handlers, because of its `--job-kinds`.',
  'node-unverified':
    '`recover`: a missing node responds, but its certificate or its response does not rule out a majority. Stop that node.',
  'no-page': 'The web page is not built.',
  'deadline-exceeded': 'The group did not respond to this node in time. Ask again, or ask another node.',
  'no-quorum': 'This node has no majority. Ask another node, or read with `?stale=true`.',
  'states-differ':
    'The nodes have different states, and none has a majority. Only stale reads work until an operator repairs the group.',
  'no-step': 'The playground has no tour, or a step of it is still running.',
  'no-such-entry': 'The node does not have this log entry, or no longer has it.',
  'no-such-file': 'The web page has no such file. Reload the page.',
  'no-such-method': 'The path does not accept this method.',
  'votes-elsewhere': 'The host cannot be removed, because it votes in the group of another service.',
  'no-such-node': 'There is no node with this id.',
  'no-such-route':
    'There is no such path. `/openapi.json` lists the paths of the service, and `/admin/openapi.json` the built-in ones.',
  'no-voter': '`quorate fenced`: the node does not vote, so the report is unnecessary.',
  'no-witness': '`quorate fenced`: the fenced node may have changes that the others lack. Start it again.',
  'node-down': 'This node of the playground is down. Restart it first.',
  'not-found': 'The key, job, run, identity, join token, setting or table does not exist.',
  'not-ready': '`/readyz`: the node has no majority, or is still catching up.',
  'not-here': 'Another node assigned this attempt of a run. Try a new connection.',
  'query-async': 'A query or watch returned a promise.',
  'query-failed': 'A query or watch threw an error.',
  'reducer-failed': 'A reducer threw an error other than a `Rejection`. Its changes were undone.',
  'schema-failed': 'The schema of an input is asynchronous, or threw an error.',
  'open-prefix':
    'A prefix of a new identity ends in a letter or digit. End it with a separator, or set `allowLongerNames`.',
  'other-permissions': 'The identity exists with another role or other prefixes.',
  outdated: '`quorate fenced`: the node may have started again since this fencing.',
  'port-closed': 'TLS is enabled, but the node cannot open its port.',
  'wrong-node': 'The request is for another node. Send it to that node.',
  rejected:
    'The change of the voters or the recovery would do harm, or is unnecessary. The message says why.',
  replaced:
    'The group was recovered on another node, so this node no longer shows its log. Ask another node.',
  'run-ended': 'The run has ended or was given up. Stop its handler.',
  'second-command': 'An operation tried to submit a second command. Do all changes in one reducer.',
  superseded: 'The group was upgraded, recovered or restored since this event. Start the stream over.',
  'tls-needed': 'Other hosts must use HTTPS.',
  'token-used': 'Another host used this join token.',
  'too-large': 'The keys and values of the request exceed `store.requestBytesMax`.',
  'command-expired': 'The command reached the log after its `Quorate-Deadline`.',
  'too-many-actions':
    'A fencer or an operator with prefixes added 1 MB to the audit of this node within a minute.',
  cancelled: 'The client disconnected during a long read. Only the metrics show this status.',
  'too-many-backups': 'The operator already reads four backups from this node.',
  'too-many-credentials': 'The identity has too many tokens and certificates. Revoke some.',
  'too-many-handlers': 'This node has too many job handlers. Ask another node.',
  'too-many-keys': "The client's idempotency keys have reached their limit. Wait until some expire.",
  'too-many-polls':
    'The client has reached `http.pollsPerClientMax` at this node, or all clients have reached their total.',
  'too-many-searches': 'The client runs too many searches at this node.',
  'too-many-streams': 'The client reads too many streams from this node.',
  'too-many-watches': "The client has too many of etcd's watches at this node.",
  'too-old': 'This node no longer has the entries after this event. Ask another node, or start over.',
  unauthorized: 'The token is missing, unknown, revoked or expired.',
  'unknown-token': 'The join token is unknown, expired or revoked.',
  'unmanaged-cluster': '`quorate cluster` does not manage the corosync.conf of this node.',
  'version-too-new': 'The group has just switched to another version. Ask again.',
  'version-too-old': 'Only the next version of the service has this. Upgrade all nodes first.',
  'wrong-policy': '`quorate fenced`: only a group with the policy `votequorum` needs reports of fencing.',
}

/** Codes of `explainOutage`, and the reasons of an `Obstacle`. */
export const outageMeanings: Readonly<Record<string, string>> = {
  ambiguous: 'The logs differ, and no present node can tell which is right.',
  bootstrap: 'The group has not started because a voter is missing, or this empty node cannot reach it.',
  'broken-order': 'Corosync delivered messages in different orders.',
  'catching-up': 'This node is fetching what it has missed. Wait.',
  'corosync-down': 'Corosync is down on this host.',
  'cut-off': 'This node does not vote, and reaches too few voters.',
  groups: 'Two groups with the same name have met.',
  'lost-data':
    'Voters have started without their data, so confirmed changes may be missing. Check their mounts.',
  'no-response': 'The majority does not respond. A node has just died, or the group is overloaded.',
  'no-quorum': 'A majority of the voters is missing.',
  replaced:
    'The group was recovered on another node. Run `quorate status` on this host, which compares the two sides.',
  strangers:
    'Some voters have another policy or list of voters, or belong to another group with the same name.',
  'two-votes': 'Two processes claim the vote of the same node.',
  unreadable:
    'Some nodes run a build whose messages this one cannot read. Keep the data, and upgrade all nodes.',
  version: 'The build on some nodes is too old.',
}

/** Codes of `ServiceError` that the clients choose themselves. */
export const clientMeanings: Readonly<Record<string, string>> = {
  'bad-request': 'An argument is not valid.',
  interrupted: 'The download of a backup was interrupted.',
  'released-by-operator': 'An operator took the lock away.',
  'session-ended': 'The session was closed, or could not be renewed in time. Its locks are lost.',
  'stale-token': '`Fence` has seen a higher token, so a later holder has the lock. Stop the work.',
  timeout: 'The lock was not free within `waitMs`.',
  unavailable: 'No node could respond within `deadlineMs`, or the client was closed.',
  'login-ended':
    '`setToken` was called while the call was open. The `outcome` says whether a command may have been applied.',
  unauthorized: 'The client is signed out, because its token is `null`. Log in with `setToken`.',
  'unexpected-response': 'The response does not come from the service, or the service has a bug.',
}
