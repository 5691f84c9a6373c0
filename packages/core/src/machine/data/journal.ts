// Undo logs for the parts of the replicated state that are modified in place, such as tables and timers.
// Every change records a function that reverts it, so that a rejected command can be rolled back.

type Undo = () => void

export class Journal {
  readonly #undoStack: Undo[] = []
  #finalizedCount = 0

  /** Number of changes so far, not counting those that were undone. Serves as a savepoint for `rollback`. */
  get changeCount(): number {
    return this.#finalizedCount + this.#undoStack.length
  }

  record(undo: Undo): void {
    this.#undoStack.push(undo)
  }

  /** Undoes the changes since an earlier `changeCount`, or by default all changes that are not final. */
  rollback(changeCount: number = this.#finalizedCount): void {
    while (this.changeCount > changeCount) {
      const undo = this.#undoStack.pop() as Undo
      undo()
    }
  }

  /** Makes all changes so far final, so that they can no longer be undone. */
  finalize(): void {
    this.#finalizedCount = this.changeCount
    this.#undoStack.length = 0
  }
}

/**
 * The journal of the state whose reducer is running. There is at most one, because reducers are synchronous.
 */
let activeJournal: TableJournal | null = null

let isTableCreationAllowed = true

/** The journal of a state's tables, which also restricts writes to that state's reducers. */
export class TableJournal extends Journal {
  get isWritable(): boolean {
    return activeJournal === this
  }

  /** Runs a reducer or a migration with write access to the tables. */
  run<T>(reducer: () => T, options?: { readonly mayCreateTables: boolean }): T {
    activeJournal = this
    isTableCreationAllowed = options?.mayCreateTables ?? false

    try {
      return reducer()
    } finally {
      activeJournal = null
      isTableCreationAllowed = true
    }
  }
}

/** Whether `new Table()` is allowed now. Reducers cannot create tables, but `initial` and `migrate` can. */
export function mayCreateTable(): boolean {
  return isTableCreationAllowed
}
