// Tracks the requests that clients have made at one replica until they get a response.
//
// Every request gets an id when it is made. A command also gets a number within its session once the replica
// sends it to the group, and from then on the event loop refers to it by that number.

import type { CommandOutcome } from '@quorate/core/internal/simulation'

/** `unknown` means that the command's session has expired, so it may or may not have been applied. */
export type SubmitResult = CommandOutcome | { readonly type: 'unknown' }

export interface SubmittedCommand {
  readonly id: number

  /** The command's number within its session; `undefined` until it is sent. */
  readonly number: number | undefined
}

interface OpenCommand extends SubmittedCommand {
  number: number | undefined
  readonly respond: (outcome: SubmitResult) => void
}

export class OpenRequests {
  readonly #commandsById = new Map<number, OpenCommand>()
  readonly #readsById = new Map<number, () => void>()
  #lastId = 0

  get size(): number {
    return this.#commandsById.size + this.#readsById.size
  }

  addCommand(respond: (outcome: SubmitResult) => void): SubmittedCommand {
    const command: OpenCommand = { id: this.#allocateId(), number: undefined, respond }
    this.#commandsById.set(command.id, command)
    return command
  }

  /** Returns the id of the read. */
  addRead(respond: () => void): number {
    const id = this.#allocateId()
    this.#readsById.set(id, respond)
    return id
  }

  /** Removes and returns the oldest command that has not been sent yet, if there is one. */
  removeOldestUnsent(): SubmittedCommand | undefined {
    const command = [...this.#commandsById.values()].find(({ number }) => number === undefined)
    if (command !== undefined) this.#commandsById.delete(command.id)
    return command
  }

  assignNumbers(firstNumber: number, ids: readonly number[]): void {
    for (const [offset, id] of ids.entries()) {
      const command = this.#commandsById.get(id)
      if (command !== undefined) command.number = firstNumber + offset
    }
  }

  /** An outcome may be reported more than once, but only the first report reaches the client. */
  completeCommand(number: number, outcome: SubmitResult): void {
    for (const command of this.#commandsById.values()) {
      if (command.number !== number) continue

      this.#commandsById.delete(command.id)
      command.respond(outcome)
    }
  }

  completeRead(id: number): void {
    const respond = this.#readsById.get(id)
    this.#readsById.delete(id)
    respond?.()
  }

  #allocateId(): number {
    this.#lastId += 1
    return this.#lastId
  }
}
