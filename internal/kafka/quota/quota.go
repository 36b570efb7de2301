// Package quota describes the quotas that slow a client down. Warnings, logs, status files and metrics all take their words
// from here.
package quota

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
)

// Status describes a quota that a broker has enforced.
type Status struct {
	// Name is Kafka's name of the quota, and Broker the address of the broker.
	Name   string `json:"name"`
	Broker string `json:"broker"`
	// Applies is set while the quota slows the client down.
	Applies bool `json:"applies"`
	// WaitedSeconds is how long the quota has held back requests since the client was started.
	WaitedSeconds float64 `json:"waitedSeconds"`
	// Advice says what to raise.
	Advice string `json:"advice"`
}

const headline = "a quota slows klogfs down"

// String names the quota and the broker, and says what to do. It doesn't change with the time waited.
func (s Status) String() string { return headline + ": " + s.cause() }

func (s Status) cause() string { return fmt.Sprintf("%s at broker %s: %s", s.Name, s.Broker, s.Advice) }

// LogTo returns a function that logs that a quota has begun to apply, or has ended.
func LogTo(log *slog.Logger) func(Status) {
	return func(s Status) {
		if s.Applies {
			log.Warn(headline, slog.String("cause", s.cause())) // with another cause, it doesn't count as a repeated message
			return
		}
		log.Info("resolved: "+headline,
			slog.String("quota", s.Name), slog.String("broker", s.Broker), slog.Float64("waited-seconds", s.WaitedSeconds))
	}
}

// List has a Status for each quota and broker.
type List []Status

// ChangesSince returns the quotas that have begun to apply since an earlier list, or have ended.
func (l List) ChangesSince(earlier List) List {
	var changes List
	for _, s := range l {
		if s.Applies && !earlier.applies(s) {
			changes = append(changes, s)
		}
	}
	for _, s := range earlier {
		if s.Applies && !l.applies(s) {
			s.Applies = false
			changes = append(changes, s)
		}
	}
	return changes
}

// applies reports whether the list says that the quota of s applies at its broker.
func (l List) applies(s Status) bool {
	return slices.ContainsFunc(l, func(other Status) bool { return other.Applies && other.Name == s.Name && other.Broker == s.Broker })
}

// Messages describes the quotas that apply.
func (l List) Messages() []string {
	var messages []string
	for _, s := range l {
		if s.Applies {
			messages = append(messages, s.String())
		}
	}
	return messages
}

// End marks all quotas as ended, for a client that has stopped.
func (l List) End() {
	for i := range l {
		l[i].Applies = false
	}
}

// Names has Kafka's names of the quotas for clients.
var Names = [...]string{"request_percentage", "controller_mutation_rate", "consumer_byte_rate", "producer_byte_rate"}

// Collect sends the time waited for each quota as the metric with a name.
func (l List) Collect(to metric.To, name string) {
	const help = "Time for which a quota has held back requests, summed over the brokers."
	waited := map[string]float64{}
	for _, quota := range Names { // a counter that appears with its first wait would hide that wait from rate()
		waited[quota] = 0
	}
	for _, s := range l {
		waited[s.Name] += s.WaitedSeconds
	}
	for quota, seconds := range waited {
		to.Send(prometheus.CounterValue, name, help, seconds, []string{"quota", quota})
	}
}
