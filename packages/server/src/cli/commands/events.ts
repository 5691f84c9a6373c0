// The command `events`: what has happened in the group, as one of its nodes has seen it.

import type { GroupEvent } from '@quorate/client'
import { type Command, InvalidArgumentError, plain } from '../command-line/index.ts'
import { GroupClient } from './group-client.ts'
import { type Shell, withClient } from './shell.ts'

const notes = (cli: string): string => `
Kinds: ring, round, quorum, transfer, voters, node-list, drain, migration, settings, run, effect, problem and
warning. A node keeps the last 100 events of each kind since its start. Its log has all of them:
journalctl --unit=${cli}`

export function eventsCommand(cli: Command, shell: Shell): void {
  const command = cli
    .command('events')
    .description('show what has happened: changes of the ring, transfers, failed runs and more')
    .argument('[kind...]', 'show only these kinds', addKind)
    .option('-f, --follow', 'then show new events, until Ctrl-C')
    .option('--json', 'print one JSON object for each event')
    .addHelpText('after', notes(shell.name))
    .action((kinds = [], { follow: isFollowing, json }, self) =>
      withClient(
        GroupClient,
        self,
        shell,
        async (client) => {
          for await (const event of isFollowing
            ? followEvents(client, shell.signal)
            : await client.admin.query.timeline()) {
            if (kinds.length === 0 || kinds.includes(event.kind)) {
              await shell.out(json ? JSON.stringify(event) : formatEvent(event))
            }
          }
        },
        isFollowing && { role: 'reader', prefixes: null },
      ),
    )
  shell.addConnectionOptions(command)
}

function addKind(kind: string, earlier: readonly string[] = []): string[] {
  if (/^[\w-]+$/.test(kind)) return [...earlier, kind]
  throw new InvalidArgumentError('It must be one word, such as ring.')
}

async function* followEvents({ admin }: GroupClient, signal: AbortSignal): AsyncIterable<GroupEvent> {
  let lastMs = 0
  for await (const { events, isFirst } of admin.watch.timeline(undefined, { signal })) {
    // Each stream starts with all events that its node has kept.
    yield* events.filter(({ timeMs }) => !isFirst || timeMs > lastMs)
    lastMs = events.at(-1)?.timeMs ?? lastMs
  }
}

const formatEvent = ({ timeMs, level, kind, message }: GroupEvent): string =>
  plain(`${new Date(timeMs).toISOString()}  ${level === 'warn' ? '!' : ' '} ${kind.padEnd(9)}  ${message}`)
