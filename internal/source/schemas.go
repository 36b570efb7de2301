package source

import (
	"context"
	"iter"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/logstore/partition"
)

// Schemas returns what a registry needs to find the schemas in a source.
func Schemas(s Source) schema.Origin {
	if finder, ok := s.(schema.OriginFinder); ok {
		return schema.Origin{Finder: finder}
	}
	info := s.Info()
	watch := func(topic string) func(context.Context) ([]schema.Log, error) {
		w := s.Watch(Topics{topic})
		return func(ctx context.Context) (logs []schema.Log, _ error) {
			states, err := AwaitLogs(ctx, w, info.Timeout)
			for _, state := range states {
				if !state.IsMissing() { // the registry says what to do without its topic
					logs = append(logs, schemaLog(state))
				}
			}
			return logs, err
		}
	}
	return schema.Origin{Watch: watch, ClusterID: info.ClusterID}
}

func schemaLog(s State) schema.Log {
	type history struct {
		log        Reader
		truncation *partition.Truncation
	}
	partSize := func(*Scan) (int, error) { return 1 << 20, nil }
	records := func(ctx context.Context, d *batch.Decoding, next *int64) iter.Seq2[*batch.Record, error] {
		return func(yield func(*batch.Record, error) bool) {
			scan := Scan{Log: s.Reader, From: *next, To: s.End, PartSize: partSize}
			scan.Records(ctx, d)(yield)
			*next = scan.From
		}
	}
	return schema.Log{History: history{s.Reader, s.Truncation}, Err: s.Err, Records: records}
}
