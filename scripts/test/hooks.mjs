// How the processes of a test run load their modules. Node.js strips the types itself, and the only hook puts
// `strict-uvu.js` in place of `uvu`. https://nodejs.org/api/module.html#customization-hooks

const strictUvu = new URL('strict-uvu.js', import.meta.url).href

/** Arguments of Node.js for each process of a test run. */
export const testArguments = [
  '--import',
  new URL('register.mjs', import.meta.url).href,
  '--conditions=@quorate/source',
]

/** The mark of the innermost test run, which starts with its runner's pid (processes.ts). */
const runMark = process.env['QUORATE_TEST_RUN']?.split('/').at(-1)

/** True in a process that the runner started, and false in a process that a test started. */
export const isTestFile = runMark?.startsWith(`${process.ppid}-`)

export function resolve(specifier, context, next) {
  const isUvuImport = specifier === 'uvu' && context.conditions.includes('import')
  return isUvuImport ? { url: strictUvu, shortCircuit: true } : next(specifier, context)
}
