// The command `fenced`: tells the node on this host that another one was switched off. See docs/pacemaker.md.

import { ServiceError } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { type Command, InvalidArgumentError } from '../command-line/index.ts'
import { GroupClient } from './group-client.ts'
import { findNode } from './node.ts'
import { type Shell, withClient } from './shell.ts'

const notes = `
Only for a group with the policy votequorum. Run it on the surviving host, once the other one was switched
off or reset, or its service has failed. IF THE SERVICE STILL RUNS THERE, CONFIRMED CHANGES CAN BE LOST.
An alert agent of Pacemaker can run this command automatically: see docs/pacemaker.md. A service that
stops cleanly hands over, and needs no report.`

/** Fencing can be faster than Corosync, which excludes a dead node after 7 s by default. */
const exclusionMsMax = 60_000
const retryMs = 500

export function fencedCommand(cli: Command, shell: Shell): void {
  const command = cli
    .command('fenced')
    .description('report that a node was switched off, so that the other of two nodes continues')
    .argument('<node>', 'node id or host name')
    .option('--at <time>', 'time of the fencing, in seconds since 1970; default: now', parseTime)
    .option('--json', 'print the response as JSON')
    .addHelpText('after', notes)
    .action((given, { at: atMs = Date.now(), json }, self) =>
      withClient(GroupClient, self, shell, async (client) => {
        const node = await findNode(client, given)
        await report(client, { node, atMs }, shell)
        await shell.out(json ? JSON.stringify({ node }) : `Node ${node} counts as fenced`)
      }),
    )
  shell.addConnectionOptions(command)
}

function parseTime(text: string): number {
  if (/^[1-9]\d{0,9}(\.\d+)?$/.test(text)) return Math.floor(Number(text) * 1000)
  throw new InvalidArgumentError('It must be the seconds since 1970, as "date +%s" prints them.')
}

async function report(
  { admin }: GroupClient,
  body: { node: number; atMs: number },
  shell: Shell,
): Promise<void> {
  const endMs = performance.now() + exclusionMsMax
  for (let attempt = 1; ; attempt++) {
    try {
      return await admin.submit.reportFenced(body)
    } catch (error) {
      if (!(error instanceof ServiceError && error.code === 'in-view') || performance.now() > endMs)
        throw error
    }
    if (attempt === 1) shell.problem(`Waiting for Corosync to exclude node ${body.node} ...`)
    await pause(retryMs, shell.signal)
    shell.signal.throwIfAborted()
  }
}
