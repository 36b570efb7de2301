package coordinator

// Types of the records of __consumer_offsets that describe one member of a consumer group, or of a streams group.
const consumerMember, streamsMember = 5, 19

// Membership is what a record of __consumer_offsets says about the members of a group.
type Membership struct {
	Group string
	// Active is set if the record has a member. Otherwise, those of the last record with its key have left.
	Active bool
}

// ParseMembership returns false for the records that don't describe members, and for those of share groups.
func ParseMembership(key, value []byte) (Membership, bool) {
	group, typ, ok := GroupOf(key)
	switch {
	case ok && typ == groupMetadata:
		g, valid := ParseClassicGroup(Record{key, value})
		return Membership{Group: group, Active: valid && len(g.Members) > 0}, true
	case ok && (typ == consumerMember || typ == streamsMember):
		return Membership{Group: group, Active: value != nil}, true
	}
	return Membership{}, false
}
