// Package load produces the lines of files to a topic, for klogfs produce. Three stages run at the same time:
//
//	reader.go    reads blocks of whole lines
//	encoder.go   encodes them as record batches; file.go joins long lines, and documents.go makes lines of other JSON
//	storer.go    stores the batches, and counts them
//
// A partition stores the lines of a block only after all earlier ones. So whatever ends a load, the topic has the input up
// to some line. At most one block is in doubt, or four for a cluster, which gets the next ones while the last is in flight.
//
// The other files:
//
//	input.go     the files; start.go refuses one that has no lines; buffers.go has the sizes of blocks
//	chunk.go     some lines that are stored together; prepare.go encodes them
//	document.go  one JSON document; scanner.go finds its end; arrays.go takes arrays of records apart; faults.go locates errors
//	topic.go     where the records go; router.go chooses their partitions; syncer.go syncs them meanwhile
//	result.go    what was stored; errors.go and messages.go report what wasn't
package load

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"klogfs/internal/source"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// Options say what Run produces.
type Options struct {
	Topic  string
	Syntax format.Syntax
	// Partition gets all records. If it is nil, the key chooses one.
	Partition *int32
	// KeepPartition sends each line of JSONL to the partition in its field "partition".
	KeepPartition bool
	// DryRun checks all lines, and stores nothing.
	DryRun bool
	// Force stores the lines of an input that is no text, such as an archive. It also stores the records that package
	// admission refuses for their age or their schema.
	Force bool
	// AnyCodec lets a mount encode plain lines, with its own codec.
	AnyCodec bool
	// FormatIsDefault is set if the user hasn't chosen the format Values. Whole records, indented JSON and UTF-16 are then refused.
	FormatIsDefault bool
	// Warn gets the warnings, and BadLine the first bad lines of a dry run. Run calls them from another
	// goroutine, one at a time. They must not be nil.
	Warn    func(message string)
	BadLine func(error)
	// Note tells which partitioner was chosen. HasSubject asks the topic's registry. They must not be nil either.
	Note       func(message string)
	HasSubject func(subject string) (bool, error)
	// Progress is updated while Run runs, unless it is nil.
	Progress *Progress
}

// Progress counts the bytes that were read, and the records that were stored.
type Progress struct{ Bytes, Records atomic.Int64 }

// Run produces the records of the inputs, up to the first bad line, and makes them durable. The result tells what was
// stored, also after an error. If the context ends, Run returns ErrInterrupted, and may leave a read of an input behind.
func Run(ctx context.Context, s source.Source, inputs []*Input, opts Options) (Result, error) {
	newest := recent.NewReader(s)
	to, err := openTopic(ctx, s, newest, opts.Topic, opts.Partition)
	if ctx.Err() != nil {
		return Result{}, ErrInterrupted
	} else if err != nil {
		return Result{}, err
	}
	oneAtATime(&opts)
	newest.AllowPlainJSON(ctx, opts.Syntax.Encoder, opts.Topic)
	if mount, ok := to.Destination.(interface{ Force() }); ok && opts.Force {
		mount.Force()
	}
	if !opts.Force {
		newest.GuardHeaders(ctx, opts.Syntax.Encoder, opts.Topic)
	}
	opts.Syntax.Router = newRouter(ctx, s, newest, to, &opts)
	blockBytes := localBlockBytes
	if s.Info().Slow() {
		blockBytes = blockBytesFor(to.partitions)
	}
	return run(ctx, to, inputs, opts, blockBytes)
}

func run(ctx context.Context, to *topic, inputs []*Input, opts Options, blockBytes int) (Result, error) {
	opts.Progress = cmp.Or(opts.Progress, new(Progress))
	if len(inputs) > 1 {
		if err := checkFiles(inputs, &opts); err != nil {
			return Result{}, err
		}
	}
	if err := inspectFiles(inputs, &opts.Syntax, to.partitions, blockBytes); err != nil {
		return Result{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pool := newBuffers(blockBytes)
	blocks := make(chan block)
	chunks := make(chan chunk, queuedChunks(blockBytes, to.partitions))
	go (&reader{pool, blocks, &opts}).run(ctx, inputs)

	e := &encoder{opts: &opts, to: to, buffers: pool, chunks: chunks}
	var inputErr error
	go func() {
		defer close(chunks)
		inputErr = e.run(ctx, inputs, blocks)
	}()

	st := &storer{opts: &opts, buffers: pool, syncer: syncer{sync: to.Sync}}
	err := st.run(ctx, chunks, cancel)
	err, st.result.BadLines = cmp.Or(err, inputErr), e.badLines
	if opts.DryRun || st.result.Records == 0 && st.result.Doubt == nil {
		return st.result, err
	}
	if cause := st.syncer.finish(); cause != nil {
		st.result.Unsynced, cause = true, fmt.Errorf("sync %s: %w", opts.Topic, cause)
		if err == nil {
			return st.result, cause
		}
		err = fmt.Errorf("%w; %w", err, cause)
	}
	return st.result, err
}
