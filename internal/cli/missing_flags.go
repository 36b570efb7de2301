package cli

// missingFlags says for each command why it lacks a flag that other commands have, or what it has instead.
var missingFlags = map[string]map[string]string{
	"produce": {
		"since": selectWithCat,
		"until": selectWithCat,
	},
	"mirror": {
		"since": mirrorCopiesAll,
		"until": mirrorCopiesAll,
	},
	"check": {
		"since": checkReadsAll,
		"until": checkReadsAll,
	},
	"recover": {
		"topic":   "recover opens the whole store; klogfs check --topic looks for damage in some topics",
		"dry-run": "klogfs check changes nothing, and says what a recovery would do",
	},
	"follow": {
		"from-beginning": "use --from earliest",
		"partition":      "name the partition's directory, as in klogfs follow /mnt/log/orders-0",
	},
	"top": {
		"since": "top shows only the present; klogfs cat --count --since TIME counts earlier records",
		"until": "top shows only the present; to end it, use --count N",
	},
	"health": {
		"bootstrap-server": "give the address as the argument, as in klogfs health kafka://127.0.0.1:9092",
	},
	"dump-log": {
		"topic": "dump-log reads files, as in klogfs dump-log data/orders-0/*.log; for a whole topic, use klogfs cat",
	},
	"warm": {
		"until": "warm loads each log up to its end; choose the start with --since or --recent",
		"json":  "warm has no output; residentBytes in a mount's TOPIC-PARTITION/status.json shows what is loaded",
	},
}

const (
	mirrorCopiesAll = "a mirror copies whole logs; choose the times later, with klogfs restore or klogfs cat --since TIME --until TIME"
	checkReadsAll   = "check reads whole logs; select with --topic, judge the age with --max-age, or check a bucket's past with --as-of"
)

const selectWithCat = "produce stores its whole input; to copy a part of a topic, " +
	"use klogfs cat --json --since TIME --until TIME | klogfs produce --json"
