package mirror

// A fetcher waits for a round trip, then for the disk, and so on. With several brokers, one fetches while another writes. With a
// single broker, a helper takes half of the backlog, with a session and a connection of its own. It gives back each replica that
// has caught up, so an idle mirror polls only once.

// shareBacklog moves replicas between the fast fetcher and the helper, after a fetch that has brought some bytes.
func (f *fetcher) shareBacklog(bytes int) {
	switch {
	case f == f.helper:
		f.giveBack()
	case f == f.fast && bytes > mostFetchBytes/2 && f.helper.assigned.Load() == 0 && f.m.gainsFromHelper():
		f.giveHalf()
	}
}

// gainsFromHelper reports whether a helper is worth its memory. Under a limit, it would make nothing faster. A bucket needs the
// memory for its uploads.
func (m *Mirror) gainsFromHelper() bool {
	isLimited := m.opts.Rate > 0 || len(m.cluster.Quotas()) > 0
	return m.brokers() == 1 && m.bucket == nil && !isLimited
}

func (f *fetcher) giveHalf() {
	left := len(f.behind) / 2
	for r := range f.behind {
		if left > 0 && f.handOver(r, f.helper, always) {
			left--
		}
	}
}

func (f *fetcher) giveBack() {
	gains := f.m.gainsFromHelper()
	for _, r := range f.replicas {
		if !gains || !f.behind[r] {
			f.handOver(r, f.fast, always)
		}
	}
}

func always() bool { return true }
