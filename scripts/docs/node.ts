// The references of the settings and the metrics, as a running node of `quorate serve` reports them.

import type { Setting } from '@quorate/client'
import { connect } from '@quorate/client'
import { formatTable } from './markdown.ts'

const scopes = {
  group: 'of the group\n\nA change applies to all nodes, from the same log entry on.',
  node: 'of one node\n\nA change applies to the node on which it is made. Put lasting values into corosync.conf.',
}

export async function describeSettings(url: string): Promise<string> {
  await using client = connect(url)
  const settings = await client.admin.query.settings({}, { stale: true })
  const sections = [false, true].flatMap((isAdvanced) =>
    Object.entries(scopes).flatMap(([scope, heading]) => [
      `## ${isAdvanced ? 'Advanced settings' : 'Settings'} ${heading}`,
      ...formatGroups(
        ['setting', 'default', 'meaning'],
        settings
          .filter((setting) => setting.scope === scope && setting.isAdvanced === isAdvanced)
          .map((each) => [`\`${each.name}\``, formatDefault(each), each.description]),
        (name) => /\w+(\.tags)?/.exec(name)?.[0] ?? '',
      ),
    ]),
  )
  return `# Settings

\`quorate config set NAME VALUE\` changes a setting while the service runs. In Corosync's map, its key is \`quorate.NAME\`.
[Configuration](../guides/configuration.md) says how changes spread. Names with \`Ms\` are milliseconds.
Durations and sizes also accept units, such as \`10m\` and \`2GiB\`. Few operators need the
[advanced settings](#advanced-settings-of-the-group).

${sections.join('\n\n')}`
}

function formatDefault({ name, default: value }: Setting): string {
  if (name === 'limits.stateBytesMax') return '[by the heap](../core/memory.md#sizing)'
  if (typeof value !== 'number') return value === null ? '' : `\`${value}\``
  const mebibytes = value / 2 ** 20
  return mebibytes >= 1 && Number.isInteger(mebibytes * 2) ? `${value} (${mebibytes}Mi)` : `${value}`
}

/**
 * @param labelNames returns the labels of a metric of /metrics. Its text shows them only once it has values
 */
export async function describeMetrics(
  url: string,
  labelNames: (name: string) => readonly string[],
): Promise<string> {
  const head = ['metric', 'type', 'meaning']
  const readRows = async (path: string): Promise<string[][]> => {
    const text = await (await fetch(url + path)).text()
    return [...text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)/gm)].map(
      ([, name = '', help, type = '']) => {
        const labels = labelNames(name).map((label) => `\`${label}\``)
        return [
          `\`${name}\``,
          type,
          labels.length === 0 ? `${help}` : `${help}. Labels: ${labels.join(', ')}`,
        ]
      },
    )
  }
  const findService = (name: string): string =>
    /^`quorate_(locks|store|jobs)_/.exec(name)?.[1] ?? 'all services'
  return `# Metrics

Each node serves \`GET /metrics\` in the format of Prometheus. [Deploying Quorate](../operations/deploy.md#alerts) has the rules for
alerts.

## /metrics

These metrics need no token, and name no job, key or lock.

${formatGroups(head, await readRows('/metrics'), findService).join('\n\n')}

## /metrics/jobs

These metrics need a token. They cover the first 1,000 jobs that the token may see, each with the label \`job_name\`. To
choose the jobs, give the token prefixes with \`--jobs\`.

${formatTable(head, await readRows('/metrics/jobs'))}`
}

/** Returns a heading and a table for each group of rows. @param findGroup receives the first cell of a row */
function formatGroups(head: string[], rows: string[][], findGroup: (cell: string) => string): string[] {
  const groups = new Map<string, string[][]>()
  for (const row of rows) {
    const group = findGroup(row[0] ?? '')
    groups.set(group, [...(groups.get(group) ?? []), row])
  }
  return [...groups].map(([group, members]) => `### ${group}\n\n${formatTable(head, members)}`)
}
