#!/bin/sh
# Installs the programs with which `npm run test:all` tries the store: etcd 3.5.16, Patroni, Kubernetes, Traefik and two
# Python clients. It also installs hashicorp/raft, for `npm run bench -- raft`. Run it as root on Debian 12 for amd64.
# Kubernetes and Traefik need micromamba. Debian 12's own etcd and hashicorp/raft are too old, so they come from Debian 13.
set -eu
peers=/opt/quorate-peers
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p $peers

apt-get update --quiet
# The mirror that this host uses for Debian 12 also has the files of Debian 13.
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Codename: bookworm' | head -n 1)
: "${mirror:?apt has no source for Debian 12}"

# Usage: unpack FOLDER. Each line of stdin has a package's checksum and its path in the mirror's pool.
# The file FOLDER/versions lists what was unpacked.
unpack() {
  while read -r sum package; do
    curl --fail --silent --show-error --location --output "$work/package" "${mirror%/}/pool/main/$package"
    echo "$sum  $work/package" | sha256sum --check --quiet
    dpkg --extract "$work/package" "$1"
    dpkg-deb --show "$work/package"
  done >"$work/versions"
  mv "$work/versions" "$1/versions"
}

unpack $peers/etcd <<'end'
0875921bb0d023f2af9b8e15cdfbe417a03e65731345fb832c40f9c2dd72967b e/etcd/etcd-server_3.5.16-4_amd64.deb
7eb67e305ba2ce523a5a0b29bf88750ded3f724769c7111a83382b7909f9977b e/etcd/etcd-client_3.5.16-4_amd64.deb
f8f4002438e568f329276dc1010b1a474d83d25f5bfd87d9a71520324c9139a7 e/etcd/golang-etcd-server-dev_3.5.16-4_all.deb
end

# The sources of hashicorp/raft, its BoltDB log and their dependencies, and Go to compile them.
unpack $peers/raft <<'end'
93c6c109bbc0f1d55523282a16739d10634499c04f6d066a6aa58b67b687a44f g/golang-1.24/golang-1.24-go_1.24.4-1_amd64.deb
c396bc2c2e94606e0a060cff52b9bbbf1d7cefacb040eb3c40a55604111e66e1 g/golang-1.24/golang-1.24-src_1.24.4-1_all.deb
a59f670467267462b33ea85847a52a174cc5c54327d3d38cf4352b0bddb2887e g/golang-github-hashicorp-raft/golang-github-hashicorp-raft-dev_1.5.0-1_all.deb
3502932433a606c36e10143ca4260fc86302471f348dcb766afae3eb5043dd8d g/golang-github-hashicorp-raft-boltdb/golang-github-hashicorp-raft-boltdb-dev_0.0~git20171010.6e5ba93-3_all.deb
ead318ff1f07ff70173debd3fcff1f252481816ffb49b0947be502deaf9038b5 g/golang-github-coreos-bbolt/golang-github-coreos-bbolt-dev_1.3.10-2_all.deb
9f48e36de937d1557af0acb208346b3e9fe529af93e868580fc99792fb35fbc5 g/golang-github-armon-go-metrics/golang-github-armon-go-metrics-dev_0.4.1-1_all.deb
961f14b0235dcedf6d7ca21548b535b129a435ec0ed9dabd55c7c8cc9d970b09 g/golang-github-hashicorp-go-hclog/golang-github-hashicorp-go-hclog-dev_0.11.0-1_all.deb
c06387efffd4a6a4ffb74047c769669f17c2f3e6e1a3f3c6bce2a6ccaab5151d g/golang-github-hashicorp-go-msgpack/golang-github-hashicorp-go-msgpack-dev_0.5.5-1_all.deb
fadcbf20321dc2f70279736e32c5fc4ed14f189d3780e0f2888acb90fa723f8a g/golang-github-hashicorp-go-immutable-radix/golang-github-hashicorp-go-immutable-radix-dev_1.3.1-3_all.deb
060ce36c6213ec4084c0604440ba0a62ebd66a64902dbb71d3422f5eb5719141 g/golang-github-hashicorp-golang-lru/golang-github-hashicorp-golang-lru-dev_0.5.4-2_all.deb
b1eb8d5f51093955cd2a888357f8cb62e1a3e5955c4be106dbe167b32735d13f g/golang-github-fatih-color/golang-github-fatih-color-dev_1.17.0-1_all.deb
14c0bf07228af69a058d4231876e11d5088aec3b74b3beb3d3c2ddb5ed90aeaf g/golang-github-mattn-go-isatty/golang-github-mattn-go-isatty-dev_0.0.20-1_all.deb
2f44e9a91e20fc79f675649561888d20d656b06f0837ed821585f2bb0e3942e7 g/golang-github-mattn-go-colorable/golang-github-mattn-go-colorable-dev_0.1.13-1_all.deb
043942ee171abf52df6d43d1f56bc5aee4d9823e967fe38eee6236507b2e33fc g/golang-golang-x-sys/golang-golang-x-sys-dev_0.22.0-1_all.deb
end

# Debian's raft-boltdb still imports the abandoned boltdb/bolt. Give it the successor, bbolt, which raft-boltdb v2 uses.
sed --in-place 's|"github.com/boltdb/bolt"|bolt "go.etcd.io/bbolt"|' \
  $peers/raft/usr/share/gocode/src/github.com/hashicorp/raft-boltdb/bolt_store.go

# The documentation's commands must also work with Debian 12's etcdctl.
(cd "$work" && apt-get download --quiet etcd-client/bookworm)
dpkg --extract "$work"/etcd-client_*.deb $peers/etcd-3.4

DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends \
  patroni postgresql python3-etcd python3-idna python3-etcd3 python3-etcd3gw

micromamba create --yes --quiet --prefix $peers/kubernetes --channel conda-forge \
  kubernetes-server=1.34.3 kubernetes-client=1.34.3
micromamba create --yes --quiet --prefix $peers/traefik --channel conda-forge traefik=3.7.1
