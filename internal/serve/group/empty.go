package group

import (
	"container/list"
	"time"
)

// emptyGroups has the groups that have lately lost their last member, or commits. They exist even without commits, as on a
// broker until its next search for expired groups. They aren't saved. If there are too many, the oldest ones expire early.
type emptyGroups struct {
	lifetime time.Duration
	byName   map[string]*list.Element
	// byAge has an emptyGroup in each element, the oldest first.
	byAge list.List
	bytes int
}

// mostEmptyBytes limits the memory of emptyGroups. It is enough for about 30,000 groups.
const mostEmptyBytes = 8 << 20

type emptyGroup struct {
	Summary
	since time.Time
}

func (g emptyGroup) bytes() int {
	const overhead = 256
	return overhead + len(g.Name) + len(g.ProtocolType)
}

func (e *emptyGroups) add(s Summary) {
	e.remove(s.Name)
	g := emptyGroup{s, time.Now()}
	e.byName[s.Name] = e.byAge.PushBack(g)
	e.bytes += g.bytes()
	e.expire()
}

func (e *emptyGroups) remove(name string) {
	element := e.byName[name]
	if element == nil {
		return
	}
	e.bytes -= groupIn(element).bytes()
	e.byAge.Remove(element)
	delete(e.byName, name)
}

func (e *emptyGroups) expire() {
	for e.byAge.Len() > 0 {
		oldest := groupIn(e.byAge.Front())
		if e.bytes <= mostEmptyBytes && time.Since(oldest.since) < e.lifetime {
			return
		}
		e.remove(oldest.Name)
	}
}

func groupIn(element *list.Element) emptyGroup {
	g, _ := element.Value.(emptyGroup) // the list has no other type
	return g
}

// Keep lets a group exist for a while, even if it loses all its commits.
func (c *Coordinator) Keep(name string) {
	c.with(name, func(g *group) {
		if !g.hasMembers() {
			c.keep(g.summary())
		}
	})
}

func (c *Coordinator) keep(s Summary) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.empty.add(s)
}

// Kept returns a group without members that exists whether or not it has commits. It returns false for other groups.
func (c *Coordinator) Kept(name string) (Summary, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.empty.expire()
	element := c.empty.byName[name]
	if element == nil {
		return Summary{}, false
	}
	return groupIn(element).Summary, true
}

// Forget lets a group exist only as long as it has members or commits.
func (c *Coordinator) Forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.empty.remove(name)
}
