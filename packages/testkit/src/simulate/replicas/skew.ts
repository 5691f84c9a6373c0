// The fault that makes states differ. A *skewed* state contains the id of the node that computed it, which a
// deterministic reducer could not know.

export interface Skewable {
  skew?: number
}

let applyingNode = 0

/** Call this before a node applies an entry. */
export function setApplyingNode(nodeid: number): void {
  applyingNode = nodeid
}

export function skew(state: Skewable): void {
  state.skew = applyingNode
}

export function isSkewed(state: unknown): boolean {
  return (state as Skewable).skew !== undefined
}
