// Generates the reference pages for settings and metrics, from what a running `quorate serve` node reports.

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

  const sections: string[] = []
  for (const isAdvanced of [false, true]) {
    for (const [scope, heading] of Object.entries(scopes)) {
      const selected = settings.filter(
        (setting) => setting.scope === scope && setting.isAdvanced === isAdvanced,
      )
      sections.push(
        `## ${isAdvanced ? 'Advanced settings' : 'Settings'} ${heading}`,
        ...formatSettings(selected),
      )
    }
  }

  return `# Settings

\`quorate config set NAME VALUE\` changes a setting while the service runs. In Corosync's map, its key is \`quorate.NAME\`.
[The guide to settings](../framework/settings.md) says how changes spread. Names with \`Ms\` are milliseconds.
Durations and sizes also accept units, such as \`10m\` and \`2GiB\`. Few operators need the
[advanced settings](#advanced-settings-of-the-group).

${sections.join('\n\n')}`
}

function formatSettings(settings: readonly Setting[]): string[] {
  const rows = settings.map((setting) => [`\`${setting.name}\``, formatDefault(setting), setting.description])
  const findSection = (name: string): string => /\w+(\.tags)?/.exec(name)?.[0] ?? ''
  return formatGroups(['setting', 'default', 'meaning'], rows, findSection)
}

function formatDefault({ name, default: value }: Setting): string {
  if (name === 'limits.stateBytesMax') return '[by the heap](limits.md#sizing)'
  if (typeof value !== 'number') return value === null ? '' : `\`${value}\``

  const mebibytes = value / 2 ** 20
  return mebibytes >= 1 && Number.isInteger(mebibytes * 2) ? `${value} (${mebibytes}Mi)` : `${value}`
}

/** @param labelNames returns a metric's labels, which /metrics shows only once the metric has values */
export async function describeMetrics(
  url: string,
  labelNames: (name: string) => readonly string[],
): Promise<string> {
  const head = ['metric', 'type', 'meaning']

  const readRows = async (path: string): Promise<string[][]> => {
    const text = await (await fetch(url + path)).text()
    const metrics = [...text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)/gm)]

    return metrics.map(([, name = '', help = '', type = '']) => {
      const labels = labelNames(name).map((label) => `\`${label}\``)
      const meaning = labels.length === 0 ? help : `${help}. Labels: ${labels.join(', ')}`
      return [`\`${name}\``, type, meaning]
    })
  }

  const findService = (name: string): string =>
    /^`quorate_(locks|store|jobs)_/.exec(name)?.[1] ?? 'all services'

  return `# Metrics

Each node serves \`GET /metrics\` in the format of Prometheus. [Monitoring](../operate/monitoring.md#alerts) has the rules for
alerts.

## /metrics

These metrics need no token, and name no job, key or lock.

${formatGroups(head, await readRows('/metrics'), findService).join('\n\n')}

## /metrics/jobs

These metrics need a token. They cover the first 1,000 jobs that the token may see, each with the label \`job_name\`. To
choose the jobs, give the token prefixes with \`--jobs\`.

${formatTable(head, await readRows('/metrics/jobs'))}`
}

/** Groups rows by applying `findGroup` to their first cells, and returns a heading and a table for each. */
function formatGroups(head: string[], rows: string[][], findGroup: (cell: string) => string): string[] {
  const groups = new Map<string, string[][]>()
  for (const row of rows) {
    const group = findGroup(row[0] ?? '')
    groups.set(group, [...(groups.get(group) ?? []), row])
  }

  return [...groups].map(([group, members]) => `### ${group}\n\n${formatTable(head, members)}`)
}
