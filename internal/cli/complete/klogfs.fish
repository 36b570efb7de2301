# Completion of klogfs for fish. klogfs finds the candidates.

function __klogfs_complete
    set -l program (commandline -opc | string replace -r '^~/' $HOME/)[1]
    command -q -- $program; or set program klogfs
    set -l before (commandline -pc | string collect)
    set -l line (commandline -p | string collect)
    command $program __complete -- fish "$before" "$line" 2>/dev/null
end

complete -c klogfs -e
complete -c klogfs -f -a '(__klogfs_complete)'
