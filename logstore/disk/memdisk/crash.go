package memdisk

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
)

// sector is the number of bytes that are written atomically.
const sector = 512

// Kill returns the disk after its process was killed: all writes are there, and the locks
// are released. Writes that were not synced are still not durable. Don't use d afterwards.
func (d *Disk) Kill() *Disk {
	return d.rebuild(func(n, twin *node, twinOf func(*node) *node) {
		twin.data, twin.durable = bytes.Clone(n.data), bytes.Clone(n.durable)
		twin.pending = append([]change{}, n.pending...)
		for name, child := range n.names {
			twin.names[name] = twinOf(child)
		}
		for name, child := range n.durableNames {
			twin.durableNames[name] = twinOf(child)
		}
		for _, c := range n.pendingNames {
			if c.node != nil {
				c.node = twinOf(c.node)
			}
			twin.pendingNames = append(twin.pendingNames, c)
		}
	})
}

// Crash returns the disk after a power failure. Everything durable is there. Chance decides
// about the rest, and the same seed gives the same result.
//
// Half of the disks keep the order of name changes, and lose the last ones. The other disks
// lose any of them: few, half or most. In a file, each sector of a write is kept or lost
// independently. The size may change without the bytes.
func (d *Disk) Crash(rng *rand.Rand) *Disk {
	ordered := rng.IntN(2) == 0
	const few, half, most, all = 1, 4, 7, 8
	lost := []int{few, half, most}[rng.IntN(3)]
	return d.rebuild(func(n, twin *node, twinOf func(*node) *node) {
		if !n.dir {
			twin.data = n.afterCrash(rng)
			twin.durable = bytes.Clone(twin.data)
			return
		}
		left := &node{names: map[string]*node{}, durableNames: map[string]*node{}}
		maps.Copy(left.durableNames, n.durableNames)
		kept := rng.IntN(len(n.pendingNames) + 1)
		for i, c := range n.pendingNames {
			if ordered && i < kept || !ordered && rng.IntN(all) >= lost {
				left.apply(c)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(left.durableNames)) {
			twin.names[name] = twinOf(left.durableNames[name])
			twin.durableNames[name] = twin.names[name]
		}
	})
}

// afterCrash returns the content of a file after a crash.
func (n *node) afterCrash(rng *rand.Rand) []byte {
	content := bytes.Clone(n.durable)
	// All changes, none of them, or each by chance.
	all, none := rng.IntN(4) == 0, rng.IntN(4) == 0
	for _, c := range n.pending {
		switch {
		case all:
			content = c.apply(content)
		case none:
		case c.data == nil:
			if rng.IntN(2) == 0 {
				content = c.apply(content)
			}
		default:
			content = c.tear(content, rng)
		}
	}
	return content
}

// tear applies some sectors of a write, and sometimes only the new size.
func (c change) tear(content []byte, rng *rand.Rand) []byte {
	end := c.at + int64(len(c.data))
	for at := c.at; at < end; {
		next := min((at/sector+1)*sector, end)
		if rng.IntN(2) == 0 {
			content = change{at, c.data[at-c.at : next-c.at]}.apply(content)
		}
		at = next
	}
	if rng.IntN(4) == 0 && end > int64(len(content)) {
		content = resize(content, end)
	}
	return content
}

// rebuild returns a copy of the disk. fill sets the content of each node.
func (d *Disk) rebuild(fill func(n, twin *node, twinOf func(*node) *node)) *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	fresh := New()
	fresh.clock, fresh.inodes = d.clock, d.inodes
	twins := map[*node]*node{}
	var twinOf func(*node) *node
	twinOf = func(n *node) *node {
		if twin, ok := twins[n]; ok {
			return twin
		}
		twin := &node{inode: n.inode, modified: n.modified, dir: n.dir}
		if n.dir {
			twin.names, twin.durableNames = map[string]*node{}, map[string]*node{}
		}
		twins[n] = twin
		fill(n, twin, twinOf)
		return twin
	}
	fresh.root = twinOf(d.root)
	return fresh
}
