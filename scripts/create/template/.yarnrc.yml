# Only Yarn reads this file. The compiler and the native libraries need real files.
nodeLinker: node-modules
