#!/bin/sh
# Builds packages, a bill of materials for each architecture, and SHA256SUMS into DIR. The result depends only on the source, the
# arguments and the Go release.
# Usage: dist.sh DIR VERSION 'amd64 arm64' 'deb rpm tar'
set -eu
[ $# = 4 ] || { echo "usage: dist.sh DIR VERSION ARCHITECTURES FORMATS" >&2; exit 2; }
umask 022
mkdir -p "$1"
out=$(cd "$1" && pwd) version=$2 arches=$3 formats=$4
here=$(cd "$(dirname "$0")" && pwd)
cd "$here/../.."
go=${GO:-go}
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1
: "${SOURCE_DATE_EPOCH:=$(git log -1 --format=%ct 2>/dev/null || echo 1)}"
export SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC CGO_ENABLED=0 GOAMD64=v1 GOARM64=v8.0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/out" "$work/bin"
host=$($go env GOHOSTARCH)

# build ARCH builds the programs, once.
build() {
	[ -d "$work/bin/$1" ] ||
		GOOS=linux GOARCH=$1 $go build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$version" -o "$work/bin/$1/" ./agent/pacelined ./ctl/paceline
}

# package FORMAT VERSION RELEASE FILE runs nfpm on the tree of the current architecture.
package() {
	[ -x "$work/nfpm" ] || GOBIN=$work $go install "$nfpm"
	(cd "$here" && TREE=$tree ARCH=$arch VERSION=$2 RELEASE=$3 "$work/nfpm" package --packager "$1" --target "$work/out/$4" >/dev/null)
}

# An RPM version has no hyphen, so what git describe appends to a tag goes into the release.
rpm_version=${version%%-*}
rpm_release=1$(echo "${version#"$rpm_version"}" | tr - .)

build "$host"
for arch in $arches; do
	build "$arch"
	name=paceline_${version}_linux_$arch
	tree=$work/$name
	"$here/stage.sh" "$tree" "$work/bin/$arch" "$work/bin/$host"
	$go run ./integration/packaging/sbom "$version" "$tree/sbin/pacelined" "$tree/bin/paceline" >"$work/out/$name.cdx.json"
	cp "$work/out/$name.cdx.json" "$tree/share/doc/paceline/sbom.cdx.json"
	cp -R "$tree/share/man" "$tree.man" # packages have compressed man pages
	gzip -9nr "$tree.man"
	find "$tree" "$tree.man" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
	for format in $formats; do
		case $format in
		deb) package deb "$version" '' "paceline_${version}_$arch.deb" ;;
		rpm) package rpm "$rpm_version" "$rpm_release" '' ;;
		tar)
			tar -C "$work" --format=gnu --sort=name --owner=0 --group=0 --numeric-owner -cf "$work/out/$name.tar" "$name"
			gzip -n "$work/out/$name.tar"
			;;
		*) echo "dist.sh: unknown format $format: use deb, rpm or tar" >&2; exit 2 ;;
		esac
	done
done

cd "$work/out"
sha256sum paceline* >SHA256SUMS
cp ./* "$out"
echo "built in $out:" ./* | sed 's# \./#\n  #g'
