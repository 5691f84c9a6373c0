// Reads the CPU time of processes from /proc.

import { readdirSync, readFileSync } from 'node:fs'

/** Unit of CPU time in /proc/PID/stat. */
const tickMs = 10

/** The numbers of the fields `utime` and `cutime` in proc(5). Each is followed by the system time. */
const userTimeFields = { own: 14, children: 16 }

/** Returns the CPU time that a process has used since it started. */
export function readCpuMs(pid: number): number {
  return readStatTimeMs(pid, userTimeFields.own)
}

/** Returns the CPU time of a process's children that have exited. */
export function readExitedChildrenCpuMs(pid: number): number {
  return readStatTimeMs(pid, userTimeFields.children)
}

/** Unlike `readCpuMs`, this is not rounded to ticks, but it leaves out threads that have exited. */
export function readThreadsCpuUs(pid: number): number {
  let totalNs = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    totalNs += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10)
  }
  return totalNs / 1000
}

function readStatTimeMs(pid: number, userTimeField: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')

  // Count from the end of field 2, the process name, which is in parentheses and may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')')).split(' ')
  const [userTicks, systemTicks] = fields.slice(userTimeField - 2)
  return (Number(userTicks) + Number(systemTicks)) * tickMs
}
