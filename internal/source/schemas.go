package source

import (
	"context"

	"klogfs/internal/schema"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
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
	read := func(ctx context.Context, from int64, size int) (schema.LogPart, error) {
		only := view.Everything()
		only.From = from
		only.To = s.End
		part, err := s.Read(ctx, only, size)
		return schema.LogPart{Next: part.Next, LogStart: part.LogStart, Batches: part.Batches}, err
	}
	return schema.Log{History: history{s.Reader, s.Truncation}, End: s.End, Err: s.Err, Read: read}
}
