#!/usr/bin/env bash
# Installs the programs that the tests, "make check" and "make bench" need in addition to Go,
# git and make.
set -euo pipefail

packages=(
	# Programs that use a mount.
	age attr bash-completion bubblewrap busybox curl fish fuse3 jq kcat less logtail nano nodejs openssl
	rclone restic ripgrep rsync rsyslog rust-coreutils tmux vim zsh zstd
	# Kafka, other referees, and file systems.
	default-jdk-headless e2fsprogs gcc git libc6-dev man-db mandoc maven procps prometheus python3 python3-pip xfsprogs
	# Servers that logins need.
	krb5-admin-server krb5-kdc krb5-user microsocks
	# The network namespaces of the benchmarks.
	iproute2
	# Linters for scripts.
	flake8 mypy shellcheck
	# Systems and containers for the packages.
	aardvark-dns catatonit iptables lintian mmdebstrap netavark podman podman-compose qemu-system-x86 qemu-user-static runc systemd-container
)
# Other packages of Node.js have npm, and conflict with Debian's.
command -v npm >/dev/null || packages+=(npm)

# Debian has no package of DuckDB. Its makers publish the program in the Python package duckdb-cli.
duckdb_version=2.0.1
duckdb_hashes=(
	--hash=sha256:44131cf22c717febcb9bb9f1ae117690f1e2ff6947a3154150ddf2ad40d8b31b # amd64
	--hash=sha256:0086b3175b3bb7867fcc26558729c1764b61eb86f968fb14a7a4eac66105e028 # arm64
)

# Debian has no package of MinIO or Garage either, but conda-forge has.
minio_version=2025.01.20.14.49.07
garage_version=2.2.0

download=$(mktemp -d)
trap 'rm -rf "$download"' EXIT

root=()
[ "$(id -u)" = 0 ] || root=(sudo)

install_packages() {
	local package status missing=()
	for package in "${packages[@]}"; do
		status=$(dpkg-query -W -f '${Status}' "$package" 2>/dev/null || true)
		[ "$status" = "install ok installed" ] || missing+=("$package")
	done
	if [ ${#missing[@]} = 0 ]; then
		echo "All packages are already installed."
		return
	fi
	echo "Installing ${missing[*]}"
	"${root[@]}" apt-get update -qq
	"${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends "${missing[@]}"
	# Only promtool is needed. Stop the server that Debian starts.
	if [[ " ${missing[*]} " = *" prometheus "* ]] && [ -d /run/systemd/system ]; then
		"${root[@]}" systemctl disable --now prometheus
	fi
	# The tests start a KDC of their own.
	if [[ " ${missing[*]} " = *" krb5-kdc "* ]] && [ -d /run/systemd/system ]; then
		"${root[@]}" systemctl disable --now krb5-kdc krb5-admin-server
	fi
}

# pip runs without sudo, so that it has the user's settings. The program in the package doesn't need Python.
install_duckdb() {
	# The user may have chosen another version, so it is not replaced.
	if command -v duckdb >/dev/null; then
		echo "DuckDB $(duckdb -version) is already installed. The tests are written for v$duckdb_version."
		return
	fi
	echo "Installing DuckDB $duckdb_version in /usr/local/bin"
	echo "duckdb-cli==$duckdb_version ${duckdb_hashes[*]}" >"$download/requirements.txt"
	/usr/bin/python3 -m pip download --quiet --no-deps --only-binary :all: --dest "$download" -r "$download/requirements.txt"
	/usr/bin/python3 -m zipfile --extract "$download"/*.whl "$download"
	"${root[@]}" install -m 755 "$download/duckdb_cli/duckdb" /usr/local/bin/duckdb
}

install_from_conda_forge() {
	local program=$1 package=$2 version=$3
	if command -v "$program" >/dev/null; then
		echo "$program is already installed. The tests are written for $version."
		return
	fi
	if ! command -v micromamba >/dev/null; then
		echo "$program is NOT installed, so its tests are skipped. Put it in the PATH, or install micromamba and run this again."
		return
	fi
	echo "Installing $program $version in /usr/local/bin"
	micromamba create --quiet --yes --prefix "$download/$program" --override-channels --channel conda-forge "$package=$version"
	"${root[@]}" install -m 755 "$download/$program/bin/$program" "/usr/local/bin/$program"
}

if ! command -v apt-get >/dev/null; then
	echo "apt-get not found. Install DuckDB $duckdb_version, MinIO, Garage, and the equivalents of these Debian packages:"
	echo "  ${packages[*]}"
	exit 1
fi
install_packages
install_duckdb
install_from_conda_forge minio minio-server "$minio_version"
install_from_conda_forge garage garage "$garage_version"
