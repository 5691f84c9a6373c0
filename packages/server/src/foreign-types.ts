// The types of other packages that a user can infer from this one. Under pnpm, a user's declarations cannot
// import our dependencies. So the compiler names these types through this module.

import type { FastifyInstance } from 'fastify'

export type { Command } from '@commander-js/extra-typings'
export type * from '@quorate/client'
export type { Registry } from 'prom-client'

/**
 * The Fastify application of a node. The compiler finds no re-export of `FastifyInstance`, so this is a new
 * name.
 */
export interface App extends FastifyInstance {}
