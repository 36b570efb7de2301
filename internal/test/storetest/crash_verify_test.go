package storetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
)

// verify opens the store and checks that it has kept its promises.
func (w *world) verify(power bool) {
	if err := w.open(); err != nil {
		w.failf("open: %v", err)
	}
	for name := range w.deleted {
		if _, err := w.s.Partition(naming.TopicPartition{Topic: name, Partition: 0}); !errors.Is(err, logstore.ErrUnknownTopic) {
			w.failf("%s was deleted, and is back: %v", name, err)
		}
	}
	for name, p := range w.promises {
		part, err := w.s.Partition(naming.TopicPartition{Topic: name, Partition: 0})
		if p.unsure && errors.Is(err, logstore.ErrUnknownTopic) {
			delete(w.promises, name)
			w.deleted[name] = true
			continue
		}
		if err != nil {
			w.failf("%s: %v", name, err)
		}
		w.verifyLog(name, p, part, power)
	}
	w.verifyKeyed(power)
	w.check()
}

func (w *world) verifyLog(name string, p *promise, part *logstore.Partition, power bool) {
	if st := part.Status(); st.Offline != "" || st.Lost != nil || st.CorruptBatches != 0 {
		w.failf("%s: %+v, lost %v", name, st, st.Lost)
	}
	all, least := append(slices.Clone(p.lines), p.maybe...), len(p.lines)
	start := int(part.LogStartOffset())
	if start < p.start || start > p.maybeStart {
		w.failf("%s starts at %d, not from %d to %d", name, start, p.start, p.maybeStart)
	}
	got := append(slices.Clone(all[:start]), w.lines(part)...)
	p.start, p.maybeStart = start, start
	if power {
		least = p.durable
	}
	if len(got) < least || len(got) > len(all) || !slices.Equal(got, all[:len(got)]) {
		same := 0
		for same < min(len(got), len(all)) && got[same] == all[same] {
			same++
		}
		files, _ := w.d.List(part.Views.Log.Env.Dir)
		w.failf("%v: %s has %d lines, want at least %d (%d without loss) and at most %d; %d are equal, then there is %.40q",
			sizes(files), name, len(got), least, len(p.lines), len(all), same, append(got, "nothing")[same])
	}
	if part.EndOffset() != int64(len(got)) {
		w.failf("%s ends at offset %d with %d records", name, part.EndOffset(), len(got))
	}
	t, err := w.s.Topic(name)
	if err != nil || p.config != "" && t.Config["segment.bytes"] != p.config && !p.unsure {
		w.failf("%s: config %v, want %s: %v", name, t.Config, p.config, err)
	}
	p.config = t.Config["segment.bytes"]
	p.lines, p.maybe, p.unsure = got, nil, false
	if p.durable = min(p.durable, len(got)); power {
		p.durable = len(got)
	}
	w.append(name, 1)
	if len(p.lines) != len(got)+1 {
		w.failf("%s accepts no more lines", name)
	}
	if l, err := part.Locate(int64(len(got))); err != nil {
		w.failf("%s: offset %d: %+v, %v", name, len(got), l, err)
	}
}

// sizes returns the sizes of files by name.
func sizes(files []disk.Info) map[string]int64 {
	all := map[string]int64{}
	for _, f := range files {
		all[f.Name] = f.Size
	}
	return all
}

func (w *world) lines(p *logstore.Partition) []string {
	r := p.View(format.Values).Open()
	defer r.Close()
	var text []byte
	for {
		b, err := r.Read(int64(len(text)), 1<<20)
		if err != nil {
			w.failf("%s: read at %d: %v", p.Name(), len(text), err)
		}
		if len(b.B) == 0 {
			break
		}
		text = append(text, b.B...)
		b.Release()
	}
	if len(text) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

// check checks that the log directories have no damage.
func (w *world) check() {
	damage := ""
	_, err := check.Run(context.Background(), crashDirs, check.Options{Disk: w.d, Found: func(f check.Finding) {
		if f.Damage {
			damage = fmt.Sprintf("%s at %d: %s", f.Path(), f.Position, f.Problem)
		}
	}})
	if err != nil || damage != "" {
		w.failf("check: %s, %v", damage, err)
	}
}
