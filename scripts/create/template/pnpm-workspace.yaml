# Only pnpm reads this file. These packages work without their build scripts.
allowBuilds:
  esbuild: false
  koffi: false
  msgpackr-extract: false
