// The answers of /machine: the present state of any machine. Values are JSON as in /log: a Date is `{ $date }`, for
// example, and long values are shortened.

/** A property at the top level of a machine's state. */
export interface MachineField {
  readonly name: string
  /** Number of rows; `null` unless the field is a table. */
  readonly rows: number | null
  /** Names of the table's indexes. */
  readonly indexes: string[]
}

/** The shape of a machine, or of one part of a combined machine. */
export interface MachineShape {
  readonly service: string
  /** Version that the group runs; 0 if it is unknown, or the group does not have this part yet. */
  readonly version: number
  readonly fields: MachineField[]
}

/** The answer of /machine. */
export interface MachineShapes {
  /** Whether the services are parts of a combined machine. A path in /log then begins with the service. */
  readonly isCombined: boolean
  readonly services: MachineShape[]
}

/** The first items that match a search. */
export interface MachineList<Item> {
  readonly items: Item[]
  /** True if the node has stopped early, so that further items may match. */
  readonly isCut: boolean
}

/** An entry of a table. */
export interface TableRow {
  readonly key: string
  readonly value: unknown
}

/** A timer that waits for its time. */
export interface TimerInfo {
  readonly key: string
  /** Name of the function that it calls. */
  readonly name: string
  readonly input: unknown
  /** Milliseconds since 1970; `null` while the next time of a cron expression is not known. */
  readonly dueMs: number | null
  /** Expression by which it repeats; `null` if it fires once. */
  readonly cron: string | null
}

/** An effect that has started, and has not ended. */
export interface EffectInfo {
  readonly key: string
  readonly name: string
  readonly input: unknown
  /** Labels that a node needs to perform it. */
  readonly labels: string[]
  /** Number of the present or last attempt; 0 before the first. */
  readonly attempt: number
  /** Node that performs it; `null` while it waits. */
  readonly node: number | null
  /** Earliest time of the next attempt, in milliseconds since 1970; `null` while a node performs it. */
  readonly dueMs: number | null
  /** Why the last unsuccessful attempt has ended; `null` if there was none. */
  readonly lastError: string | null
}
