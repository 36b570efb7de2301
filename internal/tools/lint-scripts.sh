#!/usr/bin/env bash
# Lints the programs in shell, Python and JavaScript of the repository in the working directory, also those that git doesn't have
# yet. Python needs type annotations. The files in unlinted.txt are left out.
set -euo pipefail

for tool in git shellcheck flake8 mypy npx; do
	command -v "$tool" > /dev/null || { echo "$tool is not installed: run make deps" >&2; exit 1; }
done

# language FILE prints shell, python, javascript or nothing, by the name or else by the first line.
language() {
	local first
	case $1 in
	*.sh | *.bash) echo shell ;;
	*.py) echo python ;;
	*.js) echo javascript ;;
	*)
		first=$(head -c 100 -- "$1" | tr -d '\0' | sed -n 1p)
		if [[ $first =~ ^#!.*[/\ ](ba|da)?sh([[:space:]]|$) ]]; then echo shell; fi
		if [[ $first =~ ^#!.*python ]]; then echo python; fi
		;;
	esac
}

files=$(mktemp)
trap 'rm "$files"' EXIT
git ls-files -z --cached --others --exclude-standard ':!*.go' > "$files"
mapfile -d '' names < "$files"

linted=0 status=0
for file in "${names[@]}"; do
	if [ ! -f "$file" ] || grep -qxF -- "$file" "$(dirname "$0")/unlinted.txt"; then continue; fi
	case $(language "$file") in
	shell) shellcheck --external-sources --source-path=SCRIPTDIR "./$file" || status=1 ;;
	python)
		flake8 --max-line-length 130 "./$file" || status=1
		mypy --strict --no-error-summary --follow-imports silent --ignore-missing-imports --cache-dir /dev/null "./$file" || status=1
		;;
	javascript)
		npx --yes --ignore-scripts -p eslint@10.17.0 -p @eslint/js@10.0.1 -p globals@17.16.0 \
			eslint --config "$(dirname "$0")/eslint.config.js" "./$file" || status=1
		;;
	*) continue ;;
	esac
	linted=$((linted + 1))
done
echo "$linted scripts linted"
exit $status
