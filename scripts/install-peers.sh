#!/bin/sh
# Installs the programs with which `npm run test:all` tries the store: etcd 3.5.16, Patroni, Kubernetes, Traefik and two
# Python clients. Run it as root on Debian 12 for amd64.
# Kubernetes and Traefik need micromamba. Debian 12's own etcd is 3.4, so etcd comes from Debian 13.
set -eu
peers=/opt/quorate-peers
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p $peers

apt-get update --quiet
# The mirror that this host uses for Debian 12 also has the files of Debian 13.
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Codename: bookworm' | head -n 1)
: "${mirror:?apt has no source for Debian 12}"

while read -r sum package; do
  curl --fail --silent --show-error --location --output "$work/package" "${mirror%/}/pool/main/e/etcd/$package"
  echo "$sum  $work/package" | sha256sum --check --quiet
  dpkg --extract "$work/package" $peers/etcd
done <<'end'
0875921bb0d023f2af9b8e15cdfbe417a03e65731345fb832c40f9c2dd72967b etcd-server_3.5.16-4_amd64.deb
7eb67e305ba2ce523a5a0b29bf88750ded3f724769c7111a83382b7909f9977b etcd-client_3.5.16-4_amd64.deb
f8f4002438e568f329276dc1010b1a474d83d25f5bfd87d9a71520324c9139a7 golang-etcd-server-dev_3.5.16-4_all.deb
end

# The documentation's commands must also work with Debian 12's etcdctl.
(cd "$work" && apt-get download --quiet etcd-client/bookworm)
dpkg --extract "$work"/etcd-client_*.deb $peers/etcd-3.4

DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends \
  patroni postgresql python3-etcd python3-idna python3-etcd3 python3-etcd3gw

micromamba create --yes --quiet --prefix $peers/kubernetes --channel conda-forge \
  kubernetes-server=1.34.3 kubernetes-client=1.34.3
micromamba create --yes --quiet --prefix $peers/traefik --channel conda-forge traefik=3.7.1
