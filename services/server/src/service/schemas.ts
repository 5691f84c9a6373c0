// Helpers for the schemas of operations.

import type { Schema } from '@quorate/core'
import { z } from 'zod'

/** Returns an object schema that rejects unknown parameters, so that a typo is not silently ignored. */
export const strict = <Shape extends z.core.$ZodLooseShape>(
  shape: Shape,
): z.ZodObject<Shape, z.core.$strict> => z.strictObject(shape, { error: describeUnknownKeys })

function describeUnknownKeys(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== 'unrecognized_keys') return undefined

  const problem = `unknown parameter ${issue.keys.join(', ')}`
  const knownKeys = Object.keys((issue.inst as z.ZodObject).shape)
  if (knownKeys.length === 0) return problem

  return `${problem}; known parameters: ${knownKeys.join(', ')}`
}

/** Returns whether a schema is `z.void()`. JSON Schema would describe it as any value. */
export const isVoid = (schema: Schema): boolean => (schema as Partial<z.ZodType>).def?.type === 'void'
