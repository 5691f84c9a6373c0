// Breaks the WebSockets of this process's clients at random: before a node has a call, while it commits the call, and after
// it has responded.

import { WebSocket } from 'ws'

/** Share of the frames with a command at which the connection breaks. */
const breakRatio = 0.1

const moments = ['before', 'during', 'after'] as const
const counts = { before: 0, during: 0, after: 0 }
const send: (this: WebSocket, frame: string, done?: () => void) => void = WebSocket.prototype.send

export function breakConnections(): void {
  WebSocket.prototype.send = function (this: WebSocket, frame: string) {
    const moment = moments[Math.floor((moments.length * Math.random()) / breakRatio)]
    if (moment === undefined || !frame.includes('"/commands/')) return send.call(this, frame)
    counts[moment] += 1
    const cut = (): void => this.terminate()
    this.removeAllListeners('message').once('message', cut)
    if (moment === 'before') cut()
    else send.call(this, frame, moment === 'during' ? cut : undefined)
  }
}

export const describeBreaks = (): string =>
  `${counts.before} broke before a commit, ${counts.during} during one, and ${counts.after} after one`
