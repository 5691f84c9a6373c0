// Observes the calls that the nodes serve. The operations come from the code: the seeds play each, or
// `notPlayed` says why not.

import { Dispatcher } from '@quorate/server/internal'

const needsTls = 'TLS stays outside of the simulation'
const needsPage = "Only the CLI and the web page use it, through the operator's socket"
const needsEtcd =
  'An import makes all history count as compacted. test/etcd/move.all.test.ts plays it with a real etcd'

const notPlayed: Readonly<Record<string, string>> = {
  '/commands/admin/enableTls': needsTls,
  '/commands/admin/disableTls': needsTls,
  '/commands/admin/issueCertificate': needsTls,
  '/commands/admin/createPageToken': needsPage,
  '/commands/admin/delegate': needsPage,
  '/commands/admin/endDelegation': needsPage,
  '/commands/admin/force': "Only the operator's socket serves it. recovery.ts forces the replica instead",
  '/commands/admin/reportFenced': "It needs the policy votequorum, which the protocol's simulation plays",
  '/commands/store/import': needsEtcd,
  '/commands/store/checkImport': needsEtcd,
  '/queries/mail/costly': 'It only overloads a node, for one scenario',
  '/commands/ledger/refuse': 'It is called, but fails on purpose',
  '/commands/ledger/addAndGive': 'It is called, but fails on purpose',
}

/** Called in the node's process, before the response leaves. @param result JSON, or the stream of a watch */
export type CallListener = (path: string, input: unknown, result: unknown) => void

/** Reports each call that succeeds, until it is disposed. */
export class ServedCalls implements Disposable {
  readonly #prepare = Dispatcher.prototype.prepare
  readonly #known = new Set<string>()
  readonly #served = new Set<string>()

  constructor(listener: CallListener) {
    const prepare = this.#prepare
    const known = this.#known
    const served = this.#served
    Dispatcher.prototype.prepare = function (target, peer, decode) {
      if (known.size === 0) for (const path of this.targets.keys()) known.add(path)
      let input: unknown
      const run = prepare.call(this, target, peer, () => {
        const request = decode()
        input = request.body
        return request
      })
      return async () => {
        const result = await run()
        served.add(target.path)
        listener(target.path, input, result)
        return result
      }
    }
  }

  /** Returns the operations that have never succeeded, although they should be played. */
  listMissing(): string[] {
    return [...this.#known].filter((path) => !this.#served.has(path) && !(path in notPlayed))
  }

  [Symbol.dispose](): void {
    Dispatcher.prototype.prepare = this.#prepare
  }
}
