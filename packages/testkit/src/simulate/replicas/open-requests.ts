// Tracks the requests that clients have made at one replica until they get a response.
//
// Every request gets an id when it is made. A command also gets a number within its session once the replica
// sends it to the group, and from then on the event loop refers to it by that number.

import type { CommandOutcome } from '@quorate/core/internal/simulation'

/**
 * `unknown` means that the command may or may not be applied, because its session has expired or its replica
 * has halted. `unsent` means that a halted replica rejected it.
 */
export type SubmitResult = CommandOutcome | { readonly type: 'unknown' | 'unsent' }

export interface SubmittedCommand {
  readonly id: number

  /** The command's number within its session; `undefined` until it is sent. */
  readonly number: number | undefined
}

interface OpenCommand extends SubmittedCommand {
  number: number | undefined
  readonly respond: (outcome: SubmitResult) => void
}

interface OpenRead {
  readonly respond: () => void
  readonly reject: (() => void) | undefined
}

export class OpenRequests {
  readonly #commandsById = new Map<number, OpenCommand>()
  readonly #readsById = new Map<number, OpenRead>()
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
  addRead(read: OpenRead): number {
    const id = this.#allocateId()
    this.#readsById.set(id, read)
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

  rejectCommand(id: number): void {
    const command = this.#commandsById.get(id)
    this.#commandsById.delete(id)
    command?.respond({ type: 'unsent' })
  }

  completeRead(id: number, how: keyof OpenRead): void {
    const read = this.#readsById.get(id)
    this.#readsById.delete(id)
    read?.[how]?.()
  }

  #allocateId(): number {
    this.#lastId += 1
    return this.#lastId
  }
}
