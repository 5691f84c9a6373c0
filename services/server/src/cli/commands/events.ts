// The `events` command, which prints the group's recent history as seen by one node.

import type { GroupEvent } from '@quorate/client'
import { type Command, InvalidArgumentError, plain } from '../command-line/index.ts'
import { GroupClient } from './group-client.ts'
import { type OutputOptions, readerPermissions, type Shell, withClient } from './shell.ts'

const eventsHelp = (cliName: string): string => `
Kinds: ring, round, quorum, transfer, voters, node-list, drain, migration, settings, run, effect, problem and
warning. A node keeps the last 100 events of each kind since its start. Its log has all of them:
journalctl --unit=${cliName}`

const kindColumnWidth = 9

interface EventsOptions extends OutputOptions {
  readonly follow?: boolean
}

export function addEventsCommand(cli: Command, shell: Shell): void {
  const subcommand = cli
    .command('events')
    .description('show what has happened: changes of the ring, transfers, failed runs and more')
    .argument('[kind...]', 'show only these kinds', collectKind)
    .option('-f, --follow', 'then show new events, until Ctrl-C')
    .option('--json', 'print one JSON object for each event')
    .addHelpText('after', eventsHelp(shell.name))
    .action((kinds = [], options, command) => {
      const print = (client: GroupClient) => printEvents(client, kinds, options, shell)
      const failoverPermissions = options.follow ? readerPermissions : undefined
      return withClient(GroupClient, command, shell, print, failoverPermissions)
    })

  shell.addConnectionOptions(subcommand)
}

function collectKind(kind: string, previous: readonly string[] = []): string[] {
  if (!/^[\w-]+$/.test(kind)) throw new InvalidArgumentError('It must be one word, such as ring.')
  return [...previous, kind]
}

async function printEvents(
  client: GroupClient,
  kinds: readonly string[],
  { follow, json }: EventsOptions,
  shell: Shell,
): Promise<void> {
  const events = follow ? followEvents(client, shell.signal) : await client.admin.query.timeline()

  for await (const event of events) {
    const isSelected = kinds.length === 0 || kinds.includes(event.kind)
    if (isSelected) await shell.out(json ? JSON.stringify(event) : formatEvent(event))
  }
}

/** Yields the past events, followed by new events as they happen. */
async function* followEvents({ admin }: GroupClient, signal: AbortSignal): AsyncIterable<GroupEvent> {
  let lastEventMs = 0

  for await (const { events, isFirst } of admin.watch.timeline(undefined, { signal })) {
    // After a reconnect, the first batch repeats the node's whole history, so skip what we have already seen.
    yield* isFirst ? events.filter(({ timeMs }) => timeMs > lastEventMs) : events
    lastEventMs = events.at(-1)?.timeMs ?? lastEventMs
  }
}

function formatEvent({ timeMs, level, kind, message }: GroupEvent): string {
  const time = new Date(timeMs).toISOString()
  const marker = level === 'warn' ? '!' : ' '
  return plain(`${time}  ${marker} ${kind.padEnd(kindColumnWidth)}  ${message}`)
}
