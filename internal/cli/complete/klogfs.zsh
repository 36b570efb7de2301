#compdef klogfs
# Completion of klogfs for zsh. klogfs finds the candidates.

_klogfs() {
	local program=${${(Q)words[1]}/#\~\//$HOME/} before="${words[1,CURRENT-1]} " ret=1
	local -a lines whole partial
	whence -p -- "$program" >/dev/null || program=klogfs
	lines=(${(f)"$(command "$program" __complete -- zsh "$before${words[CURRENT]}" "${words[*]}" 2>/dev/null)"})
	# The candidates replace the last part of the word. Those marked with + get no space.
	whole=(${${(M)lines:# *}#?})
	partial=(${${(M)lines:#+*}#?})
	compset -P '*[/=:,]'
	_describe klogfs whole -- partial -S '' && ret=0
	return ret
}

if [[ ${funcstack[1]-} == _klogfs ]]; then
	_klogfs "$@" # loaded from fpath
else
	(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
	compdef _klogfs klogfs
fi
