package avro

import (
	"errors"
	"fmt"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

const correctBranches = `correct or remove it in "branches"`

// A pin is an entry of Variant.Branches.
type pin struct {
	schema.Branch
	used bool
}

// pins has the entries in their order, and by the values at their paths.
type pins struct {
	all     []pin
	byValue map[*value.Value]*pin
}

// findPins follows the path of each branch, so that the encoder needn't know where it is.
func findPins(root *value.Value, branches []schema.Branch) (pins, error) {
	if len(branches) == 0 {
		return pins{}, nil
	}
	p, members := pins{make([]pin, len(branches)), make(map[*value.Value]*pin, len(branches))}, memberIndex{}
	for i, branch := range branches {
		v := members.follow(root, branch.Path)
		if v == nil {
			return p, pinError(branch, "the value has nothing at this path")
		} else if p.byValue[v] != nil {
			return p, pinError(branch, "another entry has the same path")
		}
		p.all[i].Branch, p.byValue[v] = branch, &p.all[i]
	}
	return p, nil
}

// checkUsed returns an error if the encoder met no union for an entry.
func (p pins) checkUsed() error {
	for _, entry := range p.all {
		if !entry.used {
			return pinError(entry.Branch, "the schema has no union at this path")
		}
	}
	return nil
}

// pinError quotes the path, because it may be any text.
func pinError(branch schema.Branch, problem string) error {
	return errors.New("the branch for " + quoteLong(branch.Path) + ": " + problem + "; " + correctBranches)
}

func (b *builder) addPinned(n *node, v *value.Value, p *pin) error {
	i, ok := n.index[p.Name]
	if !ok {
		return fmt.Errorf("the union has no branch %s, only %s; %s", quoteLong(p.Name), quoteAll(n.names), correctBranches)
	}
	p.used = p.used || b.trials == 0
	if err := b.addReading(n, v, reading{branch: i}); err != nil {
		return inBranch(&branchError{name: p.Name, pinned: true}, err)
	}
	return nil
}
