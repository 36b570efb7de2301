#!/bin/sh
# go test runs its compiler and its linker through this script. Go caches no test programs, and linking them all takes a
# sixth of make test. So this keeps the last program of each package, under its build ID, which covers all that the linker reads.
set -eu
# Both tools take a tenth less time with less garbage collection. The tests themselves don't get that setting.
export GOGC=400
[ "${1##*/}" = link ] || exec "$@"

program='' id='' previous=''
for arg; do
	[ "$previous" != -o ] || program=$arg
	case $arg in
	-buildid=*) id=${arg#*=} ;;
	-race) exec "$@" ;; # it would replace the program that the next make test needs
	esac
	previous=$arg
done
[ -n "$id" ] || exec "$@"

dir=${XDG_CACHE_HOME:-$HOME/.cache}/klogfs-test/linked/$TOOLEXEC_IMPORTPATH
kept=$dir/${id%%/*}
if [ -e "$kept" ] && cp -- "$kept" "$program"; then
	exit
fi
"$@"
# Without room for the copy, the tests still run.
if ! { mkdir -p "$dir" && find "$dir" -maxdepth 1 -type f ! -name '*.new' -exec rm -f {} + &&
	cp -- "$program" "$dir/$$.new" && mv -- "$dir/$$.new" "$kept"; }; then
	echo "can't keep the test program in $dir, so the next run links it again" >&2
	rm -f "$dir/$$.new" || true
fi
