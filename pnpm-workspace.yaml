packages:
  - packages/*
  - services/*
  - scripts/tools
  - test/support

# The dependencies of scripts/tools. Tests in every folder use them, so they appear in the root's node_modules.
publicHoistPattern:
  - "@arethetypeswrong/cli"
  - "@biomejs/biome"
  - "@grpc/grpc-js"
  - "@types/react"
  - "@types/react-dom"
  - "@vue/reactivity"
  - c8
  - cockatiel
  - etcd3
  - knip
  - openapi-typescript
  - playwright-core
  - publint
  - react
  - react-dom
  - uvu
  - vega
  - vega-lite
  - vitest

# These packages work without their build scripts: the native parts are prebuilt, and protobufjs has none.
allowBuilds:
  "@biomejs/biome": false
  esbuild: false
  koffi: false
  msgpackr-extract: false
  protobufjs: false

# The packageManager pin names the pnpm that scripts/bootstrap.mjs fetches; pnpm must not fetch another.
pmOnFail: ignore

overrides:
  # For npm, the root names the copies that scripts/prepare.mjs writes. The workspace uses the originals.
  "@quorate/client": workspace:*
  "@quorate/cmap-config": workspace:*
  "@quorate/core": workspace:*
  "@quorate/corosync-ffi": workspace:*
  "@quorate/cpg-transport": workspace:*
  "@quorate/jobs": workspace:*
  "@quorate/lease": workspace:*
  "@quorate/locks": workspace:*
  "@quorate/monitor": workspace:*
  "@quorate/page": workspace:*
  "@quorate/privileged": workspace:*
  "@quorate/server": workspace:*
  "@quorate/storage": workspace:*
  "@quorate/store": workspace:*
  "@quorate/test-support": workspace:*
  "@quorate/testkit": workspace:*
  "@quorate/util": workspace:*
  "quorate": workspace:*
  # openapi-typescript needs the compiler's JavaScript API, which TypeScript 7 lacks. So its peer dependency is replaced with
  # a private copy of TypeScript 5. The prefix npm: keeps the override from removing that copy, too.
  openapi-typescript>typescript@^5.x: "-"
packageExtensions:
  openapi-typescript:
    dependencies:
      typescript: npm:typescript@5.9.3
