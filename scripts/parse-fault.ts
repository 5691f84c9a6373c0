import { UsageError } from '@quorate/server/internal/command-line'

/** Returns the parser of an option whose value must be one of `faults`. */
export function faultParser<Fault extends string>(faults: readonly Fault[]): (text: string) => Fault {
  return (text) => {
    const fault = faults.find((name) => name === text)
    if (fault !== undefined) return fault
    throw new UsageError(`There is no fault "${text}". --list-faults prints all.`)
  }
}
