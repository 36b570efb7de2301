#!/bin/bash
# write.sh KIND COMMIT builds klogfs from a commit, lets it write two archives, and tests them.
set -euo pipefail

case $#:${1:-} in
2:store) test=TestStoresOpen ;;
2:mirror) test=TestMirrorsOpen ;;
2:bucket) test=TestBucketsOpen ;;
2:aside) test=TestSetAsideGoesOn ;;
2:transactions) test=TestTransactionsGoOn ;;
2:groups) test=TestMembersGoOn ;;
2:registry) test=TestRegistryGoesOn ;;
2:serve) test=TestServedGroupsGoOn ;;
2:copy) test=TestCopiesKeepRecords ;;
2:policy) test=TestSavedCompactionStays ;;
2:restore) test=TestRestoresGoOn ;;
*)
	echo "usage: $0 store|mirror|bucket|aside|transactions|groups|registry|serve|copy|policy|restore COMMIT" >&2
	exit 2
	;;
esac

cd "$(dirname "$0")/../.."
commit=$(git rev-parse --short=7 "$2^{commit}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

git archive "$commit" | tar -x -C "$work"
go build -C "$work" -o "$work/klogfs" .
KLOGFS_REQUIRE=all go test ./internal/test/promises -count=1 -run "^$test\$" -writer "$work/klogfs" -commit "$commit"
