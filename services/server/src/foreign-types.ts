// Re-exports the types of other packages that can appear in a user's inferred types. Under pnpm, the user's
// declaration files cannot import our dependencies, so the compiler needs this module to refer to them.

import type { FastifyInstance } from 'fastify'

export type { Command } from '@commander-js/extra-typings'
export type * from '@quorate/client'
export type { Registry } from 'prom-client'

/**
 * The Fastify application of a node. It needs its own name because the compiler would not find a plain
 * re-export of `FastifyInstance`.
 */
export interface App extends FastifyInstance {}
