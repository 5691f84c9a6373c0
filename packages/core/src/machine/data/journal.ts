/** Undoes changes of the replicated state. Keeps one function for each change. */
export class Journal {
  readonly #undo: (() => void)[] = []
  #finalized = 0

  /** Number of changes so far, without those that were undone. */
  get changeCount(): number {
    return this.#finalized + this.#undo.length
  }

  note(undo: () => void): void {
    this.#undo.push(undo)
  }

  /** Undoes all changes after an earlier `changeCount`. Default: all that are not final. */
  rollback(changeCount: number = this.#finalized): void {
    while (this.changeCount > changeCount) (this.#undo.pop() as () => void)()
  }

  /** Makes all changes so far final, so that they cannot be undone. */
  finalize(): void {
    this.#finalized = this.changeCount
    this.#undo.length = 0
  }
}

/**
 * The journal of the state whose reducer is running. There is at most one, because reducers are synchronous.
 */
let running: TableJournal | null = null
let mayMakeTables = true

/** The journal of the tables of a state. Only reducers can write into the tables. */
export class TableJournal extends Journal {
  get isWritable(): boolean {
    return running === this
  }

  run<T>(reducer: () => T, mayMake = false): T {
    running = this
    mayMakeTables = mayMake
    try {
      return reducer()
    } finally {
      running = null
      mayMakeTables = true
    }
  }
}

/** True if `new Table()` is allowed now. Reducers cannot create tables, but `initial` and `migrate` can. */
export const mayMakeTable = (): boolean => mayMakeTables
