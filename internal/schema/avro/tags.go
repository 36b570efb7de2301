package avro

import "strconv"

// branchNames returns a name for each branch of a union. Registries accept a union that has a type twice, such as a long
// and a timestamp. The second one is named long#2.
func branchNames(n *node) []string {
	names, counts := make([]string, len(n.children)), map[string]int{}
	for i, branch := range n.children {
		name := branch.typeName()
		for names[i] = name; counts[names[i]] > 0; {
			counts[name]++
			names[i] = name + "#" + strconv.Itoa(counts[name])
		}
		counts[names[i]]++
	}
	return names
}

// indexBranches returns the index of each branch by its name, and also by its short name if that is unique.
func indexBranches(n *node, names []string) map[string]int {
	index, counts := map[string]int{}, map[string]int{}
	for _, branch := range n.children {
		counts[branch.name.name]++
	}
	for i, branch := range n.children {
		if short := branch.name.name; short != "" && counts[short] == 1 {
			index[short] = i
		}
	}
	for i, name := range names {
		index[name] = i
	}
	return index
}

// indexNames returns the index of each field or symbol. Of equal symbols, the first one counts.
func indexNames(names []string) map[string]int {
	index := make(map[string]int, len(names))
	for i := len(names) - 1; i >= 0; i-- {
		index[names[i]] = i
	}
	return index
}
