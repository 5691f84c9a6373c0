// Helpers for the schemas of operations.

import type { Schema } from '@quorate/core'
import { z } from 'zod'
/** An object that rejects unknown parameters. Otherwise a misspelt one would silently do nothing. */
export const strict = <Shape extends z.core.$ZodLooseShape>(
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> => z.strictObject(shape, { error: unknownKeys })

function unknownKeys(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== 'unrecognized_keys') return undefined
  const known = Object.keys((issue.inst as z.ZodObject).shape)
  return `unknown parameter ${issue.keys.join(', ')}${known.length === 0 ? '' : `; known parameters: ${known.join(', ')}`}`
}

/** Returns whether a schema is `z.void()`. JSON Schema would describe it as any value. */
export const isVoid = (schema: Schema): boolean => (schema as Partial<z.ZodType>).def?.type === 'void'
