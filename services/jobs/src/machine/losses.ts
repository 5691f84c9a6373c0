// The message of an attempt whose lease ended before it had a result. The group cannot tell why that happened.

/** The state keeps this wording, because a log entry must give the same state in every build. */
export const storedLossMessage = 'Its node was lost or restarted'

/** Returns a run's stored message as people should see it. */
export function presentMessage(message: string): string {
  if (message !== storedLossMessage) return message
  return `${message}, or commits were too slow to renew its lease`
}
