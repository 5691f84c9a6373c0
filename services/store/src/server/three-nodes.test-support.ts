// Runs the store on three in-process nodes, with an HTTP client for them.

import { DevGroup, type DevOptions } from '@quorate/server'
import { Visitor } from '@quorate/test-support/store-visitor'
import type { store } from '../machine/machine.ts'
import { storeService } from './service.ts'

/** Long timeouts, so that no request fails because the host is slow. */
export const patient = { log: null, limits: { deadlineMs: 60_000 }, unreadMs: 300_000 }

export interface Context {
  group: DevGroup<typeof store>
  visitor: Visitor
}

export async function openNodes(options: DevOptions = {}): Promise<Context> {
  const group = await DevGroup.open(storeService, { ...patient, ...options })
  return { group, visitor: new Visitor(group) }
}
