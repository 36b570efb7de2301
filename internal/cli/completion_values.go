package cli

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/cli/complete"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/schema/serde"
	"klogfs/internal/top"
	"klogfs/logstore/config"
)

// A completer returns the candidates for a flag's value or an argument. They needn't all begin with word.
type completer func(l completion, word string) []complete.Candidate

// completers says what each placeholder of the help texts stands for. A flag is listed by its name if
// it has no placeholder, or an ambiguous one.
var completers = map[string]completer{
	"FILE": files, "FILES": list(files),
	"DIR": dirs, "DIRS": list(dirs), "LOGDIR": list(dirs), "ID=DIR": afterID(dirs), "[ID=]TARGET": afterID(dirs),
	"MOUNTPOINT": mountPoints, "MOUNTPOINT/TOPIC-PARTITION": partitionDirs, "kafka://HOST:PORT": scheme, bucketForm: bucketScheme,
	"TOPIC": topicNames, "TOPICS": list(topicNames), "GLOB": topicNames, "TOPIC[:PARTITIONS]": topicPartitions, "GROUP": groupNames,
	"PARTITIONS": list(partitionNumbers), "LIST": list(partitionNumbers), "CLUSTER": scheme,
	"KEY": topicKeys(""), "KEY=VALUE": topicKeys("="), "--property": serverKeys, "--bootstrap-server": clusterNames,
	"COMMAND": helpTopics, "--decode": decodeKinds, "--partitioner": partitionerNames, "--sse": encryptionKinds, "--storage-class": storageClasses,

	"ADDRESS": nothing, "BYTES": nothing, "DURATION": nothing, "HOST:PORT": nothing, "ID": nothing, "N": nothing,
	"NAME[:PARTITIONS][:KEY=VALUE]...": nothing, "NAME": nothing, "NAMES": nothing, "NAME=REGEXP": nothing, "REGEXP": nothing, "OFFSET": nothing, "TEXT": nothing, "TIME": nothing,
	"ADVERTISED=REAL": nothing, "OLD=NEW": nothing, "URL": nothing, "USER": nothing, "MASK": nothing, "--gid": nothing, "--umask": nothing,
	"EXPRESSION": nothing, "FORMAT": nothing, "NAME=VALUE": nothing, "SEPARATOR": nothing, "SUBJECT": nothing, "[HOST:]PORT": nothing,
}

// sourcePlaceholders has the alternatives for which the short placeholders of arguments stand.
var sourcePlaceholders = map[string]string{
	"SOURCE": "MOUNTPOINT|LOGDIR|kafka://HOST:PORT|" + bucketForm,
	"STORE":  "MOUNTPOINT|LOGDIR",
	"BACKUP": "LOGDIR|" + bucketForm,
	"TARGET": "[ID=]TARGET|kafka://HOST:PORT|" + bucketForm,
}

// unlistedChoices has the values of the flags whose help texts have no room for all of them.
var unlistedChoices = map[string]string{
	"compression": "none|gzip|snappy|lz4|zstd",
	"isolation":   "read_committed|read_uncommitted",
	"log-level":   "debug|info|warn|error",
	"log-format":  "text|json",
	"offset":      "OFFSET|beginning|end",
	"on-corrupt":  "stop|skip",
	"prefix":      "auto|always|never",
	"sort":        strings.Join(top.OrderNames(), "|"),
}

// flagCompleter returns the completer for the value of a flag. It reports whether the flag's definition
// says what the value is.
func flagCompleter(flag cli.Flag) (_ completer, known bool) {
	if _, isDuration := flag.(*cli.DurationFlag); isDuration || isNumber(flag) {
		return nothing, true
	}
	if placeholder(flag) == "OPTIONS" { // not in completers, because the values of the options are found there
		return list(optionNames), true
	}
	if values := completers[dashed(longName(flag))]; values != nil {
		return values, true
	}
	return completerFor(cmp.Or(strings.Join(choices(flag), "|"), unlistedChoices[longName(flag)], placeholder(flag)))
}

var choiceSeparator = lazy.Regexp(`,? or |, `)

// choices returns the values that the help text of a flag lists at its end, as in "the format: text or json", or
// "stop with an error, or skip the batch". Such a list has the flag's default in it.
func choices(flag cli.Flag) (values []string) {
	text := flagUsage(flag)
	for _, choice := range choiceSeparator().Split(text[strings.LastIndex(text, ":")+1:], -1) {
		value, _, _ := strings.Cut(strings.TrimSpace(choice), " ")
		values = append(values, value)
	}
	if len(values) < 2 || !slices.Contains(values, defaultText(flag)) {
		return nil
	}
	return values
}

// repeated matches the dots after an alternative that may be given several times.
var repeated = lazy.Regexp(`\.\.\.(\||$)`)

// argumentCompleter returns the completer for argument i of a command, and reports whether its placeholder is known.
func argumentCompleter(command *cli.Command, i int) (_ completer, known bool) {
	own, _, _ := strings.Cut(command.ArgsUsage, "-- ") // the words of another program follow
	arguments := strings.Fields(strings.TrimSuffix(own, "["))
	if n := len(arguments); i >= n {
		if n == 0 || !repeated().MatchString(arguments[n-1]) {
			return nothing, true
		}
		i = n - 1
	}
	argument := repeated().ReplaceAllString(arguments[i], "$1")
	if strings.HasPrefix(argument, "[") && strings.HasSuffix(argument, "]") {
		argument = argument[1 : len(argument)-1]
	}
	return completerFor(argument)
}

var literalChoice = lazy.Regexp(`^[a-z][a-z0-9_-]*$`)

// completerFor returns the completer for a placeholder with alternatives, such as forever|DURATION. It
// reports whether all of them are known.
func completerFor(placeholder string) (_ completer, known bool) {
	var all []completer
	known = true
	placeholder = cmp.Or(sourcePlaceholders[placeholder], placeholder)
	for name := range strings.SplitSeq(placeholder, "|") {
		name, _, _ = strings.Cut(name, "[,") // as in LOGDIR[,LOGDIR...]
		switch {
		case completers[name] != nil:
			all = append(all, completers[name])
		case literalChoice().MatchString(name):
			all = append(all, func(completion, string) []complete.Candidate { return words("", name) })
		default:
			known = false
		}
	}
	return func(l completion, word string) (found []complete.Candidate) {
		for _, values := range all {
			// A mount point is also a directory, but it is complete as it is.
			earlier := map[string]bool{}
			for _, c := range found {
				earlier[c.Word+"/"] = true
			}
			found = append(found, slices.DeleteFunc(values(l, word), func(c complete.Candidate) bool { return earlier[c.Word] })...)
		}
		return found
	}, known
}

// words returns a candidate for each name, with a suffix.
func words(suffix string, names ...string) []complete.Candidate {
	found := make([]complete.Candidate, len(names))
	for i, name := range names {
		found[i].Word = name + suffix
	}
	return found
}

// list returns a completer for values that are separated by commas. It leaves out those that the list has already.
func list(values completer) completer {
	return func(l completion, word string) []complete.Candidate {
		n := strings.LastIndex(word, ",") + 1
		given := usertext.SplitList(word[:n])
		return prefixed(word[:n], slices.DeleteFunc(values(l, word[n:]), func(c complete.Candidate) bool { return slices.Contains(given, c.Word) }))
	}
}

// decodeKinds completes [TOPIC=]KIND[,KIND...].
func decodeKinds(l completion, word string) []complete.Candidate {
	n := strings.Index(word, "=") + 1
	kinds := list(func(_ completion, kind string) []complete.Candidate {
		if strings.ContainsAny(kind, "./") {
			return complete.Files(kind)
		}
		return words("", serde.Names()...)
	})
	return prefixed(word[:n], kinds(l, word[n:]))
}

var nodeIDPrefix = lazy.Regexp(`^\d+=`)

// afterID returns a completer for values that may follow the ID of a node.
func afterID(values completer) completer {
	return func(l completion, word string) []complete.Candidate {
		id := nodeIDPrefix().FindString(word)
		return prefixed(id, values(l, word[len(id):]))
	}
}

func partitionerNames(completion, string) []complete.Candidate {
	return words("", "murmur2_random", "consistent_random", "fnv1a_random")
}

func encryptionKinds(completion, string) []complete.Candidate {
	return words("", "AES256", "aws:kms", "aws:kms:dsse", "none")
}

func storageClasses(completion, string) []complete.Candidate {
	return words("", "STANDARD", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR")
}

func nothing(completion, string) []complete.Candidate { return nil }

func files(_ completion, word string) []complete.Candidate { return complete.Files(word) }

func dirs(_ completion, word string) []complete.Candidate { return complete.Dirs(word) }

func scheme(l completion, word string) []complete.Candidate {
	return append(words("", cluster.Scheme), clusterNames(l, word)...)
}

// bucketScheme is offered only once a word begins like it, and only to a command that takes a bucket.
func bucketScheme(l completion, word string) []complete.Candidate {
	if !strings.HasPrefix(word, "s3") || findFlag(l.command.Flags, "key-file") == nil {
		return nil
	}
	return words("", location.Scheme)
}

// clusterNames completes @NAME and @PATH.
func clusterNames(_ completion, word string) []complete.Candidate {
	if path, ok := strings.CutPrefix(word, "@"); ok && strings.Contains(path, "/") {
		return prefixed("@", complete.Files(path))
	}
	return prefixed("@", words("", login.Names()...))
}

func topicKeys(suffix string) completer {
	return func(completion, string) []complete.Candidate {
		return words(suffix, slices.Collect(maps.Keys(config.Effective(nil, nil)))...)
	}
}

func serverKeys(completion, string) []complete.Candidate { return words("=", config.ServerKeys()...) }

// optionNames completes the options of -o, which are the flags of mount with underscores and the server
// properties, and the values of the flags.
func optionNames(l completion, word string) (found []complete.Candidate) {
	if name, value, ok := strings.Cut(word, "="); ok {
		return prefixed(name+"=", l.flagValues(strings.ReplaceAll(name, "_", "-"), value))
	}
	for _, flag := range l.command.Flags {
		name := strings.ReplaceAll(longName(flag), "-", "_")
		if takesValue(flag) {
			name += "="
		}
		if name != "o=" {
			found = append(found, complete.Candidate{Word: name, About: flagSummary(flag)})
		}
	}
	if word != "" { // they would bury the flags
		found = append(found, serverKeys(l, word)...)
	}
	return append(found, complete.Candidate{Word: "ro", About: "the same as read_only"})
}

// helpTopics completes the arguments of klogfs help.
func helpTopics(l completion, _ string) []complete.Candidate {
	return subcommands(parseLine(l.commands, l.arguments))
}
