// Tracks which operations the simulation covers. The list of operations comes from the dispatcher itself, so
// a new operation is reported as missing until a workload calls it or `exemptions` explains why none does.

import { Dispatcher } from '@quorate/server/internal'

const needsTls = 'The simulation does not cover TLS'
const needsPage = "Only the CLI and the web page use it, through the operator's socket"
const needsEtcd =
  'An import makes all history count as compacted. test/etcd/move.all.test.ts tests it against a real etcd'

/** The operations that need not succeed in any run, each with the reason. */
const exemptions: Readonly<Record<string, string>> = {
  '/commands/admin/enableTls': needsTls,
  '/commands/admin/disableTls': needsTls,
  '/commands/admin/issueCertificate': needsTls,
  '/commands/admin/createPageToken': needsPage,
  '/commands/admin/delegate': needsPage,
  '/commands/admin/endDelegation': needsPage,
  '/queries/admin/checkRecovery': "Only the operator's socket serves it",
  '/commands/admin/reportFenced': 'It needs the votequorum policy, which the protocol simulation covers',
  '/commands/store/import': needsEtcd,
  '/commands/store/checkImport': needsEtcd,
  '/queries/mail/costly': 'It only overloads a node, for one scenario',
  '/commands/ledger/refuse': 'It is called, but fails on purpose',
  '/commands/ledger/addAndGive': 'It is called, but fails on purpose',
}

/**
 * Called in the node's process, before the response is sent.
 *
 * @param result the response as JSON, or the stream of a watch
 */
export type CallListener = (path: string, input: unknown, result: unknown) => void

/** Observes the successful calls on all nodes, by patching `Dispatcher.prototype` until it is disposed. */
export class ServedCalls implements Disposable {
  readonly #originalPrepare = Dispatcher.prototype.prepare
  readonly #knownPaths = new Set<string>()
  readonly #servedPaths = new Set<string>()

  constructor(listener: CallListener) {
    // Inside the patch, `this` is the dispatcher.
    const originalPrepare = this.#originalPrepare
    const knownPaths = this.#knownPaths
    const servedPaths = this.#servedPaths

    Dispatcher.prototype.prepare = function (target, peer, decode) {
      if (knownPaths.size === 0) {
        for (const path of this.targets.keys()) knownPaths.add(path)
      }

      // Capture the input when the dispatcher decodes the request.
      let input: unknown
      const run = originalPrepare.call(this, target, peer, () => {
        const request = decode()
        input = request.body
        return request
      })

      return async () => {
        const result = await run()
        servedPaths.add(target.path)
        listener(target.path, input, result)
        return result
      }
    }
  }

  /** Returns the paths of the operations that never succeeded and are not exempt. */
  listMissing(): string[] {
    return [...this.#knownPaths].filter((path) => !this.#servedPaths.has(path) && !(path in exemptions))
  }

  [Symbol.dispose](): void {
    Dispatcher.prototype.prepare = this.#originalPrepare
  }
}
