#!/bin/sh
# install.sh KLOGFS PREFIX installs the binary KLOGFS below PREFIX, with its man pages and completion.
# install.sh --remove PREFIX removes these files.
set -eu
umask 022

prefix=${2?usage: install.sh KLOGFS|--remove PREFIX}
bash=$prefix/share/bash-completion/completions/klogfs
zsh=$prefix/share/zsh/site-functions/_klogfs
fish=$prefix/share/fish/vendor_completions.d/klogfs.fish

if [ "$1" = --remove ]; then
	if [ ! -e "$prefix/bin/klogfs" ]; then
		echo "klogfs is not installed in $prefix/bin: give the PREFIX that make install had" >&2
		exit 1
	fi
	if [ ! -w "$prefix/bin" ]; then
		echo "can't write to $prefix/bin: use sudo make uninstall" >&2
		exit 1
	fi
	# The installed command knows the names of its pages.
	pages=$(mktemp -d)
	trap 'rm -r "$pages"' EXIT
	"$prefix/bin/klogfs" man "$pages"
	for page in "$pages"/*/*; do rm -f -- "$prefix/share/man${page#"$pages"}"; done
	rm -f -- "$bash" "$zsh" "$fish" "$prefix/bin/klogfs"
	echo "Removed klogfs from $prefix"
	exit
fi

for dir in "$prefix/bin" "$prefix/share/man" "${bash%/*}" "${zsh%/*}" "${fish%/*}"; do
	if ! mkdir -p -- "$dir" || [ ! -w "$dir" ]; then
		echo "can't write to $dir: use sudo make install, or make install PREFIX=~/.local" >&2
		exit 1
	fi
done
# Unlike cp, install can replace a binary that is running.
install -m 755 -- "$1" "$prefix/bin/klogfs"
"$1" man "$prefix/share/man"
"$1" completion bash > "$bash"
"$1" completion zsh > "$zsh"
"$1" completion fish > "$fish"
echo "Installed $prefix/bin/klogfs, and man pages and completion in $prefix/share"
