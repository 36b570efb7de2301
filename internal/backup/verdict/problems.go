package verdict

import (
	"fmt"
	"slices"

	"klogfs/internal/base/usertext"
)

// ProblemKind says in which way a backup isn't known to be good.
type ProblemKind string

// The kinds of problems.
const (
	// Old means that the backup isn't known to be as young as Options.MaxAge.
	Old ProblemKind = "old"
	// Incomplete means that the backup itself tells that it lacks something.
	Incomplete ProblemKind = "incomplete"
	// Differs means that the cluster has something else.
	Differs ProblemKind = "differs"
	// NotCompared means that one of the two sides couldn't be read.
	NotCompared ProblemKind = "not compared"
)

// Problem is a reason why a backup isn't known to be good.
type Problem struct {
	Kind ProblemKind `json:"kind"`
	// Subject is a partition, "topic NAME", "group NAME", a field of cluster.json, or empty for the whole backup.
	Subject string `json:"subject,omitempty"`
	Text    string `json:"problem"`

	// key tells the problems of a subject apart, and is the same in each look while the problem lasts.
	key string
	// mayPass is set if a process that writes to the backup may be about to mend it.
	mayPass bool
	// isOutage is set if the backup lacks only what its cluster may have got since it became unreachable.
	isOutage bool
}

func (p Problem) canPass() bool { return p.mayPass }

// String returns the problem as one line.
func (p Problem) String() string {
	if p.isOutage {
		return usertext.Escape(p.Text)
	}
	if p.Subject == "" {
		return usertext.Escape(fmt.Sprintf("%s: %s", p.Kind, p.Text))
	}
	return usertext.Escape(fmt.Sprintf("%s: %s: %s", p.Kind, p.Subject, p.Text))
}

// findings is what was found out about a backup.
type findings struct {
	Problems []Problem `json:"problems"`
	// Notes have what a user should know, but is no failure.
	Notes []string `json:"notes"`
}

// Has reports whether there is a problem of a kind.
func (f *findings) Has(kind ProblemKind) bool {
	return slices.ContainsFunc(f.Problems, func(p Problem) bool { return p.Kind == kind })
}

// EndsWithOutage reports whether an unreachable cluster is the only problem, apart from what follows from it: the backup
// gets old, and can't be compared.
func (f *findings) EndsWithOutage() bool {
	isOutage := func(p Problem) bool { return p.isOutage }
	isOther := func(p Problem) bool { return !p.isOutage && p.Kind != Old && p.Kind != NotCompared }
	return slices.ContainsFunc(f.Problems, isOutage) && !slices.ContainsFunc(f.Problems, isOther)
}

func (f *findings) add(p Problem) { f.Problems = append(f.Problems, p) }

func (f *findings) note(format string, a ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, a...))
}

// noteNames adds a note with some names, if there are any.
func (f *findings) noteNames(format string, names []string) {
	if len(names) > 0 {
		f.note(format, usertext.Summary(names))
	}
}

func (f *findings) incomplete(subject, key, format string, a ...any) {
	f.add(Problem{Kind: Incomplete, Subject: subject, Text: fmt.Sprintf(format, a...), key: key, mayPass: true})
}

func (f *findings) differs(subject, key, format string, a ...any) {
	f.add(Problem{Kind: Differs, Subject: subject, Text: fmt.Sprintf(format, a...), key: key, mayPass: true})
}

func (f *findings) notCompared(subject string, cause error) {
	f.add(Problem{Kind: NotCompared, Subject: subject, Text: cause.Error()})
}

// doubtfulSubjects returns the subjects of the problems that may pass.
func (f *findings) doubtfulSubjects() map[string]bool {
	subjects := map[string]bool{}
	for _, p := range f.Problems {
		if p.mayPass {
			subjects[p.Subject] = true
		}
	}
	return subjects
}

// remaining returns those of some problems that a later look has found again. New ones are left out, because a busy
// cluster may always have some. But it counts if the cluster can no longer be read, because that hides problems.
func remaining(first, later []Problem) []Problem {
	type identity struct{ subject, key string }
	identify := func(p Problem) identity { return identity{p.Subject, p.key} }
	known := map[identity]bool{}
	for _, p := range first {
		known[identify(p)] = true
	}
	kept := slices.DeleteFunc(slices.Clone(first), Problem.canPass)
	lasting := map[identity]bool{}
	for _, p := range kept {
		lasting[identify(p)] = true
	}
	for _, p := range later {
		isRelevant := known[identify(p)] || p.Kind == NotCompared && !p.mayPass
		if isRelevant && !lasting[identify(p)] {
			kept = append(kept, p)
		}
	}
	return kept
}
