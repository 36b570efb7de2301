package mirror

import (
	"slices"
)

// A fetcher waits for a round trip, then for the disk, and so on. With many brokers, one fetches while another writes. With
// few, helpers share the backlog, each with a session and a connection of its own. A helper gives back each replica that has caught
// up, so an idle mirror polls only once.

// mostHelpers is for a cluster with one broker. The fetchers of more brokers take their places.
const mostHelpers = 3

// shareBacklog moves replicas between the fast fetcher and the helpers, after a fetch that has brought some bytes.
func (f *fetcher) shareBacklog(bytes int) {
	switch {
	case slices.Contains(f.helpers[:], f):
		f.giveBack()
	case f == f.fast && bytes > mostFetchBytes/2:
		f.giveShares()
	}
}

// usefulHelpers returns how many helpers of a broker are worth their memory. Under a limit, they would make nothing faster. A bucket
// needs the memory for its uploads.
func (m *Mirror) usefulHelpers(brokers int) int {
	if m.bucket != nil || m.opts.Rate > 0 || len(m.cluster.Quotas()) > 0 {
		return 0
	}
	return max((1+mostHelpers)/max(brokers, 1)-1, 0)
}

// giveShares divides the backlog between the fast fetcher and the idle helpers.
func (f *fetcher) giveShares() {
	idle := slices.DeleteFunc(slices.Clone(f.helpers[:f.m.usefulHelpers(f.m.brokers())]), func(h *fetcher) bool { return h.assigned.Load() > 0 })
	turn := 0
	for r := range f.behind {
		if turn == 0 || f.handOver(r, idle[turn-1], always) {
			turn = (turn + 1) % (len(idle) + 1)
		}
	}
}

func (f *fetcher) giveBack() {
	isUseful := slices.Contains(f.helpers[:f.m.usefulHelpers(f.m.brokers())], f)
	for _, r := range f.replicas {
		if !isUseful || !f.behind[r] {
			f.handOver(r, f.fast, always)
		}
	}
}

func always() bool { return true }
