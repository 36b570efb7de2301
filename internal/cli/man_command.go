package cli

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/lazy"
	"klogfs/internal/cli/manpage"
)

// command returns the page of a command and its subcommands.
func (m manual) command(command *cli.Command) *manpage.Page {
	name := pageOf(command)
	p := m.begin(name)
	p.Placeholders = placeholdersOf(command)
	names := []string{name.name}
	if name == mountPage {
		names = append(names, "mount.klogfs", "mount.fuse.klogfs")
	}
	p.Name(command.Usage, names...)
	p.Section("SYNOPSIS")
	writeSynopsis(p, m.app.Name, command)
	if name == mountPage {
		p.Synopsis("mount", "-t fuse.klogfs SOURCE MOUNTPOINT [-o OPTIONS]")
	}
	examples, description := splitDescription(command.Description)
	p.Section("DESCRIPTION")
	p.Text(sentence(command.Usage))
	p.Text(description)
	writeOptions(p, command)
	writeExitStatus(p, command.Name)
	if name == mountPage {
		p.Text("As a helper of mount(8), klogfs exits with 1 if the command line is wrong, and with 32 if it fails.")
	}
	writeUsed(p, "ENVIRONMENT", environment, command)
	writeUsed(p, "FILES", systemFiles, command)
	if examples != "" {
		p.Section("EXAMPLES")
		p.Text(examples)
	}
	p.Section("SEE ALSO")
	p.Text(strings.Join(m.related(command), ", "))
	writeManual(p, command.Name)
	return p
}

func writeManual(p *manpage.Page, command string) {
	p.Text("The manual is in `" + manualDir + "`, below the prefix in which klogfs is installed. See `" + manualPage(command) + "` there.")
}

// writeSynopsis writes a line for each subcommand, and for each alternative of the first argument.
func writeSynopsis(p *manpage.Page, parent string, command *cli.Command) {
	name := parent + " " + command.Name
	for _, sub := range command.Subcommands {
		writeSynopsis(p, name, sub)
	}
	if len(command.Subcommands) > 0 {
		return
	}
	options := ""
	if len(flagsOf(command)) > 0 {
		options = "[OPTIONS] "
	}
	first, rest, _ := strings.Cut(command.ArgsUsage, " ")
	alternatives := []string{first}
	if !strings.HasPrefix(first, "[") {
		alternatives = strings.Split(first, "|")
	}
	for _, first := range alternatives {
		p.Synopsis(name, strings.TrimSpace(options+first+" "+rest))
	}
}

// writeOptions lists the flags of a command. It lists those that all subcommands have only once.
func writeOptions(p *manpage.Page, command *cli.Command) {
	isShared := func(flag cli.Flag) bool {
		return !slices.ContainsFunc(command.Subcommands, func(sub *cli.Command) bool {
			return !slices.ContainsFunc(sub.Flags, func(f cli.Flag) bool { return f.String() == flag.String() })
		})
	}
	if len(command.Subcommands) > 0 {
		p.Section("COMMANDS")
	}
	for _, sub := range command.Subcommands {
		p.Subsection(command.Name + " " + sub.Name)
		p.Text(sentence(sub.Usage))
		examples, about := splitDescription(sub.Description)
		p.Text(about)
		p.Text(examples)
		writeFlags(p, slices.DeleteFunc(flagsOf(sub), isShared))
	}
	p.Section("OPTIONS")
	writeFlags(p, append(slices.DeleteFunc(flagsOf(command), func(f cli.Flag) bool { return !isShared(f) }), cli.HelpFlag))
}

func writeFlags(p *manpage.Page, flags []cli.Flag) {
	for _, flag := range flags {
		var names []string
		for _, name := range flag.Names() {
			names = append(names, dashed(name))
		}
		term := strings.Join(names, ", ")
		if takesValue(flag) {
			term += " " + cmp.Or(placeholder(flag), "VALUE")
		}
		text := sentence(flagUsage(flag))
		if value := defaultText(flag); value != "" {
			text += " Default: " + value + "."
		}
		p.Item(term, text)
	}
}

// sentence turns a phrase of a help text into a sentence. If the phrase begins with a value, as in
// "text or json", the value stays as it must be typed.
func sentence(phrase string) string {
	if startsWithValue().MatchString(phrase) {
		return "Either " + phrase + "."
	}
	return strings.ToUpper(phrase[:1]) + phrase[1:] + "."
}

var startsWithValue = lazy.Regexp(`^(\w+(, \w+)*,? or \w+$|\w+_\w+,)`)

func writeExitStatus(p *manpage.Page, command string) {
	p.Section("EXIT STATUS")
	status, special := exitStatuses[command]
	if !special {
		status = usualStatus
	}
	for code, meaning := range status {
		if meaning != "" {
			p.Item(strconv.Itoa(code), sentence(meaning))
		}
	}
}

// used is an environment variable or a file that some commands use.
type used struct{ commands, name, about string }

var environment = []used{
	{"mount cat follow restore", "TZ", "The time zone of times that are given without one."},
	{"mount", "TMPDIR", "The directory for the cache of a cluster and for large indexes of keys, unless --cache-dir is given."},
	{"cat", "TMPDIR", "The directory for lines that exceed --buffer-size. The default is /var/tmp."},
	{"mount cat warm", "XDG_CACHE_HOME", "The copies of a registry's schemas are in klogfs/schemas in this directory. The default is ~/.cache."},
	{
		"mount cat warm mirror restore check serve history", "HTTPS_PROXY, HTTP_PROXY, NO_PROXY",
		"The proxy for a bucket or a schema registry, and the hosts that need no proxy.",
	},
	{"mount cat mirror restore check serve history", "AWS_CA_BUNDLE", "A file with the PEM certificates that klogfs trusts for a bucket."},
	{"mount cat", "GOMEMLIMIT", "The memory limit of the garbage collector. By default it follows from --decode-memory."},
	{"cat", "NO_COLOR", "If it is not empty, matches are not highlighted, unless --color=always is given."},
	{"mount mirror serve", "NOTIFY_SOCKET", "The socket on which klogfs tells systemd that it is ready. See sd_notify(3)."},
	{"consume", "KLOGFS_BATCH", "Set for the command: a name for a file, with the topic, its ID, the partition and the committed offset."},
	{"serve", "KLOGFS_LISTEN, KLOGFS_TOPIC, ...", "The value of a flag that is not given. Commas separate several values."},
	{"serve", "TMPDIR", "The directory for the store of --temporary. The default is /tmp."},
	{"man", "SOURCE_DATE_EPOCH", "The date of the pages, in seconds since 1970. The default is today."},
}

var systemFiles = []used{
	{"mount", "/dev/fuse", "The kernel's FUSE device. Users other than root also need fusermount3(1)."},
	{"mount", "/etc/fuse.conf", "Users other than root can use --allow-other only if this file has the line user_allow_other."},
	{"mount", "/etc/fstab", "Mounts that are made at boot, or on first use."},
	{"mount", "/etc/klogfs/NAME.conf", "The settings of the systemd service klogfs@NAME."},
	{"mirror", "/etc/klogfs/mirror-NAME.conf", "The settings of the systemd service klogfs-mirror@NAME."},
	{"mirror", "/etc/klogfs/mirror-NAME.properties", "The settings of that service for TLS and SASL."},
	{"serve", "/etc/klogfs/serve-NAME.conf", "The settings of the systemd service klogfs-serve@NAME."},
}

func writeUsed(p *manpage.Page, title string, all []used, command *cli.Command) {
	all = slices.DeleteFunc(slices.Clone(all), func(u used) bool { return !slices.Contains(strings.Fields(u.commands), command.Name) })
	if len(all) > 0 {
		p.Section(title)
	}
	for _, u := range all {
		p.Item(u.name, u.about)
	}
}

// related returns the pages for SEE ALSO: the general ones, and those that the description mentions.
func (m manual) related(command *cli.Command) []string {
	pages := []string{mainPage.String(), treePage.String()}
	for _, other := range m.app.VisibleCommands() {
		if other != command && regexp.MustCompile(`klogfs\s`+other.Name+`\s`).MatchString(command.Description) {
			pages = append(pages, pageOf(other).String())
		}
	}
	if pageOf(command) == mountPage {
		pages = append(pages, "fstab(5)", "mount(8)")
	}
	return pages
}
