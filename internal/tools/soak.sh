#!/usr/bin/env bash
# Runs the steps of make soak, and keeps its seed and its progress:
#
#   .soak/PRODUCT/seed
#   .soak/PRODUCT/SETTINGS/tests, race and fuzz   have a line for each test that has passed
#
# Progress counts only for the same settings, such as KLOGFS_SEED, KLOGFS_CRASHES and FUZZTIME. PACKAGES may differ, so you can soak
# in parts. If a package fails outside of its tests, as in TestMain, the tests that it has just run are repeated, too. For another
# soak of code that has passed, give a new KLOGFS_SEED, or run make clean.
#
# PRODUCT and SETTINGS are checksums. A step that fails doesn't stop the others, because they take long.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."

checksum() { sha256sum | cut -c 1-16; }

# product_checksum covers all files but tests, their tools, the manual, and the backups of editors. It includes uncommitted changes.
product_checksum() {
	git ls-files -z --cached --others --exclude-standard -- \
		':!*_test.go' ':!testdata' ':!*/testdata/*' ':!internal/test' ':!internal/tools' ':!Makefile' \
		':!docs' ':(exclude,glob)*.md' ':!.*' ':!*/.*' ':!*~' |
		LC_ALL=C sort -zu |
		while read -r -d '' file; do
			[ ! -f "$file" ] || printf '%s\0' "$file"
		done |
		xargs -0 sha256sum -- | checksum
}

# settings prints all else that changes what the tests do.
settings() {
	"$GO" version
	env | grep -E '^((KLOGFS|REFEREE|RAPID)_\w+|FUZZTIME|RACEFLAGS|GOFLAGS|GOMAXPROCS)=.' | LC_ALL=C sort
}

product=$(product_checksum)
if [ -d .soak ] && [ ! -d ".soak/$product" ]; then
	echo "The product's code has changed, so the seed and the progress of the last soak are forgotten."
	rm -r .soak
fi
mkdir -p ".soak/$product"
if [ ! -s ".soak/$product/seed" ]; then
	echo "${KLOGFS_SEED:-$(date +%s)}" > ".soak/$product/seed"
	sync ".soak/$product/seed"
fi
KLOGFS_SEED=${KLOGFS_SEED:-$(< ".soak/$product/seed")}
export KLOGFS_SEED

progress=.soak/$product/$(settings | checksum)
mkdir -p "$progress"
touch "$progress"/{tests,race,fuzz}
if grep -q . "$progress"/{tests,race,fuzz}; then
	echo "Resuming the soak. These have passed, and don't run again: $(wc -l < "$progress/tests") tests," \
		"$(wc -l < "$progress/race") tests with the race detector, and $(wc -l < "$progress/fuzz") fuzz targets."
else
	echo "Beginning a soak: no test has passed with this code and these settings."
fi
echo "To repeat this input: make soak KLOGFS_SEED=$KLOGFS_SEED"

code=0
make --no-print-directory --keep-going --jobs=1 soak-tests race fuzz PROGRESS="$progress" || code=$?

now=$(product_checksum)
if [ "$now" != "$product" ]; then
	echo "The product's code has changed during the soak, so its seed and its progress are forgotten." >&2
	rm -r .soak
	exit 1
fi
if [ $code != 0 ]; then
	echo "The soak has failed. The same command repeats only what hasn't passed." >&2
	exit $code
fi
echo "The soak has passed."
