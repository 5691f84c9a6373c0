// Lets vitest use the sources of the packages, so that the clone need not be built.

export default {
  ssr: { resolve: { conditions: ['@quorate/source'] } },
  test: { globals: true, testTimeout: 300_000, include: ['user-tests.js'], setupFiles: ['dispose.js'] },
}
