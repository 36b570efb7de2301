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
	var k struct {
		Group   string `json:"group"`
		GroupID string `json:"groupId"`
	}
	typ, ok := prefix(key)
	describesMembers := typ == groupMetadata || typ == consumerMember || typ == streamsMember
	if !ok || !describesMembers || !unmarshal(recordKind{topic: offsets, typ: typ}, key[2:], &k) {
		return Membership{}, false
	}
	if typ != groupMetadata {
		return Membership{Group: k.GroupID, Active: value != nil}, true
	}
	return Membership{Group: k.Group, Active: hasClassicMembers(value)}, true
}

func hasClassicMembers(value []byte) bool {
	var v struct {
		Members []struct{} `json:"members"`
	}
	version, ok := prefix(value)
	return ok && unmarshal(recordKind{topic: offsets, typ: groupMetadata, value: true, version: version}, value[2:], &v) && len(v.Members) > 0
}
