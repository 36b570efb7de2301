# Completion of klogfs for bash. klogfs finds the candidates and quotes them.

_klogfs() {
	local program=${1/#\~\//$HOME/}
	type -P -- "$program" >/dev/null || program=klogfs
	mapfile -t COMPREPLY < <(command "$program" __complete -- bash "${COMP_LINE:0:COMP_POINT}" "$COMP_LINE" \
		"${COMP_TYPE-}" "$COMP_WORDBREAKS" 2>/dev/null)
	if [[ ${COMPREPLY[0]-} == *[/=:,] ]]; then
		compopt -o nospace 2>/dev/null
	fi
	return 0
}

complete -F _klogfs klogfs
