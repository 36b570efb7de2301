package referee

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"klogfs/internal/base/timelimit"
)

var (
	// The address of views is a directory with a mount for each isolation level.
	views = &reader{name: "views", read: eachPart(readView), filtersByTime: true}
	// topicViews has the same address. It reads whole topics, and leaves offsets and groups to the partitions' views.
	topicViews = &reader{name: "topic-views", read: readTopicViews, filtersByTime: true, lacksGroups: true}
	// The address of cat is its source.
	cat = &reader{name: "cat", read: readWithCat, filtersByTime: true, lacksGroups: true}
)

func readView(ctx context.Context, q *request, p part, to *result) error {
	dir := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	name := map[string]string{
		fromStart:  dir + "/records.jsonl",
		fromOffset: fmt.Sprintf("%s/offset/%d...jsonl", dir, p.Offset),
		fromTime:   fmt.Sprintf("%s/time/%d...jsonl", dir, q.Time),
		fromGroup:  fmt.Sprintf("groups/%s/%s/unread.jsonl", q.Group, dir),
	}[q.From]
	results := make([]result, 1)
	err := readFile(ctx, q, name, []part{p}, results)
	*to = results[0]
	return err
}

func readTopicViews(ctx context.Context, q *request) ([]result, error) {
	name := map[string]string{fromStart: "records.jsonl", fromTime: fmt.Sprintf("time/%d...jsonl", q.Time)}[q.From]
	if name == "" {
		return eachPart(readView)(ctx, q)
	}
	results := make([]result, len(q.Parts))
	for first := 0; first < len(q.Parts); {
		topic := q.Parts[first].Topic
		end := first + 1
		for end < len(q.Parts) && q.Parts[end].Topic == topic {
			end++
		}
		if err := readFile(ctx, q, filepath.Join("topics", topic, name), q.Parts[first:end], results[first:end]); err != nil {
			return results, err
		}
		first = end
	}
	return results, nil
}

func readFile(ctx context.Context, q *request, name string, parts []part, results []result) error {
	f, err := os.Open(filepath.Join(q.Address, q.Isolation, name))
	if err != nil {
		return err
	}
	defer f.Close()
	var text io.Reader = f
	if q.Follows {
		text = tail{ctx, f}
	}
	return readLines(text, q.Follows, parts, results)
}

// tail waits at the end of a file.
type tail struct {
	ctx  context.Context
	file *os.File
}

func (t tail) Read(b []byte) (int, error) {
	for {
		if n, err := t.file.Read(b); !errors.Is(err, io.EOF) {
			return n, err
		}
		if err := timelimit.Sleep(t.ctx, 100*time.Millisecond); err != nil {
			return 0, err
		}
	}
}

// readLines reads records as JSON: to the end of the text, or if that has none, of the parts.
func readLines(text io.Reader, endless bool, parts []part, results []result) error {
	lines := json.NewDecoder(text)
	for !endless || unfinished(parts, results) {
		var line struct {
			record
			Topic     string
			Partition int32
		}
		if err := lines.Decode(&line); errors.Is(err, io.EOF) && !endless {
			break
		} else if err != nil {
			return err
		}
		if to := resultOf(parts, results, line.Topic, line.Partition); to != nil {
			to.Records = append(to.Records, line.record)
		}
	}
	return nil
}

// readWithCat reads all topics with one command, unless each partition has its own offset.
func readWithCat(ctx context.Context, q *request) ([]result, error) {
	switch q.From {
	case fromStart:
		return runCat(ctx, q, q.Parts)
	case fromTime:
		return runCat(ctx, q, q.Parts, "--since", strconv.FormatInt(q.Time, 10))
	}
	return eachPart(func(ctx context.Context, q *request, p part, to *result) error {
		results, err := runCat(ctx, q, []part{p}, "--partition", fmt.Sprint(p.Partition), "--offset", fmt.Sprint(p.Offset))
		*to = results[0]
		return err
	})(ctx, q)
}

func runCat(ctx context.Context, q *request, parts []part, flags ...string) ([]result, error) {
	args := slices.Concat([]string{"cat", "--json", fmt.Sprint("--follow=", q.Follows)}, isolationFlags(q.Isolation), flags, []string{q.Address})
	for _, p := range parts {
		args = append(args, p.Topic)
	}
	results := make([]result, len(parts))
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, klogfs, args...)
	cmd.Stderr = &stderr
	cmd.SysProcAttr = endsWithTest
	out, err := cmd.StdoutPipe()
	if err != nil {
		return results, err
	}
	if err := cmd.Start(); err != nil {
		return results, err
	}
	err = readLines(out, q.Follows, parts, results)
	if err != nil || q.Follows {
		cmd.Process.Kill()
		cmd.Wait()
	} else {
		err = cmd.Wait()
	}
	if err != nil {
		return results, fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
	}
	return results, nil
}
