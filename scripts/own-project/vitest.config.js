export default {
  test: { globals: true, testTimeout: 300_000, include: ['user-tests.js'] },
}
