package consumer

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/serve/group/assignor"
	"klogfs/internal/test/fixture"
)

var modelTopics = []string{"t", "u", "x1", "x2"}

// TestModel lets clients join, leave, crash and miss answers, while topics change and the server restarts.
func TestModel(t *testing.T) {
	for round := range fixture.Size[uint64](30, 150) {
		run(t, func(_ *testing.T, w *world) {
			m := model{world: w, random: fixture.Rand(round), assignor: w.shared.Assignors[round%2]}
			for i := range 6 {
				m.clients = append(m.clients, m.start(i))
			}
			for range 400 {
				m.step()
				m.checkOwners()
			}
			m.converge()
			m.checkResult()
		})
	}
}

type model struct {
	*world
	random   *rand.Rand
	assignor string
	clients  []*client
	started  int
}

// start returns a new process for a client. Every other one is static.
func (m *model) start(i int) *client {
	m.started++
	c := m.client(fmt.Sprint("member-", m.started))
	c.assignor = m.assignor
	if i%2 == 1 {
		c.instance = fmt.Sprint("instance-", i)
	}
	m.resubscribe(c)
	return c
}

func (m *model) resubscribe(c *client) {
	c.topics = slices.Clone(modelTopics[:m.random.IntN(3)])
	c.pattern = []string{"", "", "x.*"}[m.random.IntN(3)]
	c.full = true
}

func (m *model) step() {
	i := m.random.IntN(len(m.clients))
	c := m.clients[i]
	switch n := m.random.IntN(100); {
	case n < 45:
		c.try()
	case n < 65:
		c.revoke()
	case n < 75:
		c.miss()
	case n < 77: // a crash
		m.clients[i] = m.start(i)
	case n < 81:
		c.leave(leaving - int32(i%2))
		m.clients[i] = m.start(i)
	case n < 83: // it comes back with the same ID
		c.leave(leaving - int32(i%2))
	case n < 86:
		m.resubscribe(c)
	case n < 90:
		m.changeTopic(modelTopics[m.random.IntN(len(modelTopics))])
	case n < 93:
		m.restart()
	default:
		m.passTime(time.Duration(m.random.IntN(15)) * time.Second)
	}
}

func (m *model) changeTopic(name string) {
	partitions := 1 + m.random.IntN(4)
	if t := m.catalog.ByName[name]; t != nil {
		partitions += len(t.Logs)
	}
	if m.random.IntN(4) == 0 {
		partitions = 0
	}
	m.setTopic(name, partitions)
}

// passTime lets time pass. A client stops reading once its session may have ended.
func (m *model) passTime(d time.Duration) {
	m.pass(d)
	for _, c := range m.clients {
		if time.Since(c.answered) >= session {
			c.abandon()
		}
	}
}

func (m *model) checkOwners() map[assignor.Partition]*client {
	owners := map[assignor.Partition]*client{}
	for _, c := range m.clients {
		for p := range c.reads {
			if owners[p] != nil {
				m.t.Fatalf("%s and %s both read %v", c.id, owners[p].id, p)
			}
			owners[p] = c
		}
	}
	return owners
}

// converge lets all clients work without faults, until the crashed ones have timed out.
func (m *model) converge() {
	for range session/interval + 5 {
		for _, c := range m.clients {
			c.revoke().try()
			m.checkOwners()
		}
		m.passTime(interval)
	}
	if m.g.State() != "Stable" || m.g.Size() != len(m.clients) {
		m.t.Fatalf("the group is %s with %d members", m.g.State(), m.g.Size())
	}
}

// checkResult checks that each wanted partition has an owner that wants it, and that the uniform assignor has balanced them.
func (m *model) checkResult() {
	wants := func(c *client, topic string) bool {
		return slices.Contains(c.topics, topic) || c.pattern != "" && strings.HasPrefix(topic, "x")
	}
	owners := m.checkOwners()
	for _, t := range m.catalog.Topics {
		for number := range int32(len(t.Logs)) {
			p := assignor.Partition{Topic: t.ID, Number: number}
			owner := owners[p]
			if owner != nil && wants(owner, t.Name) {
				delete(owners, p)
			}
			for _, c := range m.clients {
				if wants(c, t.Name) && (owner == nil || m.assignor == "uniform" && len(owner.reads) >= len(c.reads)+2) {
					m.t.Fatalf("%s should have got partition %d of %s", c.id, number, t.Name)
				}
			}
		}
	}
	if len(owners) > 0 {
		m.t.Fatalf("%d partitions are read, but don't exist or aren't wanted", len(owners))
	}
}
