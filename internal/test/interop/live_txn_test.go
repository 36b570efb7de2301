package interop

import (
	"context"
	"fmt"
	"math"
	"sort"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// outcome is how a transaction ends.
type outcome int

const (
	undecided outcome = iota
	toCommit
	toAbort
)

// liveTransaction is a transaction of a txnStream. It contains the records in [from, to).
type liveTransaction struct {
	from, to int64
	outcome  outcome
	// ended is set when records of the producer's next transaction are acknowledged. The
	// transaction's marker is in the log then, because the broker writes it before the producer
	// can start the next transaction.
	ended bool
}

// txnStream has the records of a transactional producer, and its transactions.
type txnStream struct {
	stream
	mu      sync.Mutex
	txns    []liveTransaction
	offsets []int64 // offsets of the acknowledged records
}

func newTxnStream(i int) *txnStream {
	return &txnStream{stream: stream{name: fmt.Sprintf("txn.%d", i), topic: "txn"}}
}

// produceTxn runs transactions until ctx is done. It aborts every third one, and every seventh
// one, which is longer.
func (l *live) produceTxn(ctx context.Context, t *testing.T, p *txnStream) {
	c := tryNewClient(t, l.b.Addr(), kgo.TransactionalID(p.name))
	if c == nil {
		return
	}
	defer c.Close()
	for i := 0; ctx.Err() == nil && !t.Failed(); i++ {
		sends, decision := 3, toCommit
		switch {
		case i%7 == 6:
			sends, decision = 40, toAbort
		case i%3 == 1:
			decision = toAbort
		}
		if err := p.runTransaction(c, sends, decision); err != nil {
			t.Error(err)
			return
		}
	}
}

// runTransaction sends records in a transaction, and commits or aborts it.
func (p *txnStream) runTransaction(c *kgo.Client, sends int, decision outcome) error {
	if err := c.BeginTransaction(); err != nil {
		return fmt.Errorf("begin a transaction: %w", err)
	}
	p.mu.Lock()
	from := p.acked.Load()
	p.txns = append(p.txns, liveTransaction{from: from, to: math.MaxInt64})
	p.mu.Unlock()
	for range sends {
		const perSend = 50
		results, err := p.send(context.Background(), c, perSend)
		if err != nil {
			return err
		}
		p.addResults(results)
	}
	p.mu.Lock()
	last := &p.txns[len(p.txns)-1]
	last.to, last.outcome = p.acked.Load(), decision
	p.mu.Unlock()
	if err := c.EndTransaction(context.Background(), kgo.TransactionEndTry(decision == toCommit)); err != nil {
		return fmt.Errorf("end a transaction: %w", err)
	}
	return nil
}

// addResults stores the offsets of acknowledged records. The transactions before the current one
// have ended.
func (p *txnStream) addResults(results kgo.ProduceResults) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range results {
		p.offsets = append(p.offsets, r.Record.Offset)
	}
	for i := range p.txns[:len(p.txns)-1] {
		p.txns[i].ended = true
	}
	p.acked.Add(int64(len(results)))
}

// txnOf returns the transaction that contains record n, or the zero txn.
func (p *txnStream) txnOf(n int64) liveTransaction {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := sort.Search(len(p.txns), func(i int) bool { return p.txns[i].to > n })
	if i == len(p.txns) {
		return liveTransaction{}
	}
	return p.txns[i]
}

func (p *txnStream) offset(n int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offsets[n]
}

// stableOffset returns an offset below which all of the producer's transactions have ended.
func (p *txnStream) stableOffset() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, x := range p.txns {
		if x.ended {
			continue
		}
		if x.from < int64(len(p.offsets)) {
			return p.offsets[x.from]
		}
		break
	}
	if n := len(p.offsets); n > 0 {
		return p.offsets[n-1] + 1
	}
	return 0
}

// stableOffset returns a lower bound of topic txn's last stable offset.
func (l *live) stableOffset() int64 {
	least := int64(math.MaxInt64)
	for _, p := range l.txns {
		least = min(least, p.stableOffset())
	}
	return least
}

// committedBelow returns the end of the last committed transaction whose records are all below
// an offset.
func (p *txnStream) committedBelow(offset int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := len(p.txns) - 1; i >= 0; i-- {
		x := p.txns[i]
		if x.ended && x.outcome == toCommit && p.offsets[x.to-1] < offset {
			return x.to
		}
	}
	return 0
}
