package restore

import (
	"fmt"

	"klogfs/internal/source/status"
)

// selects reports whether a topic of the backup is restored, as Options.Topics describes it.
func (o *Options) selects(topic string) bool {
	if isInternal(topic) {
		return status.Selection{Exclude: o.Topics.Exclude}.Has(topic)
	}
	return o.Topics.Has(topic)
}

// refuseIncomplete takes the result of backup.Medium.RequireComplete. With AcceptLoss, it only warns.
func (o *Options) refuseIncomplete(incomplete error) error {
	if incomplete == nil {
		return nil
	}
	if o.AcceptLoss {
		o.Warn("--accept-loss restores topics that the mirror has never had all of")
		return nil
	}
	return fmt.Errorf("%w, or leave it out with --exclude", incomplete)
}
