// Names a node's availability for the list and the drawing.

import type { NodeReport } from '@quorate/client'

const availabilityLabels: Readonly<Record<NodeReport['availability'], string>> = {
  serving: 'ready',
  agreeing: 'agreeing',
  'catching-up': 'catching up',
  blocked: 'no quorum',
  halted: 'halted',
  down: 'Corosync down',
  stopped: 'stopped',
  silent: 'silent',
}

export function describeAvailability({
  availability,
  state,
}: Pick<NodeReport, 'availability' | 'state'>): string {
  // A node of release 0.2.0 responds without the availability.
  return availabilityLabels[availability] ?? state
}
