package coordinator

// Types of the records of __consumer_offsets that describe one member of a consumer group, or of a streams group.
const consumerMember, streamsMember = 5, 19

// Types of the records with the topics that a pattern of a consumer group matches, and with the topology of a streams group.
const matchedTopics, streamsTopology = 16, 23

// Membership is what a record of __consumer_offsets says about the members of a group.
type Membership struct {
	Group string
	// Active is set if the record has a member. Otherwise, those of the last record with its key have left.
	Active bool
	// Topics has topics that the members of the group read, if it has any.
	Topics []string
}

// ParseMembership returns false for the records that don't describe members or their topics, and for those of share groups.
func ParseMembership(key, value []byte) (Membership, bool) {
	group, typ, ok := GroupOf(key)
	switch {
	case ok && typ == groupMetadata:
		g, valid := ParseClassicGroup(Record{key, value})
		return Membership{Group: group, Active: valid && len(g.Members) > 0, Topics: g.topics()}, true
	case ok && (typ == consumerMember || typ == streamsMember):
		return Membership{Group: group, Active: value != nil, Topics: topicsIn(typ, value)}, true
	case ok && (typ == matchedTopics || typ == streamsTopology):
		return Membership{Group: group, Topics: topicsIn(typ, value)}, true
	}
	return Membership{}, false
}

// topics returns those of the members. Each version of ConsumerProtocolSubscription begins with them.
func (g *ClassicGroup) topics() (topics []string) {
	if g.ProtocolType != "consumer" {
		return nil
	}
	for _, m := range g.Members {
		r := classicReader{reader: reader{b: m.Subscription}}
		r.int(2, false) // the version
		for count := r.lengthOf(kindArray); count > 0 && !r.bad; count-- {
			topics = append(topics, r.name())
		}
	}
	return topics
}

// topicsIn returns the topics in the value for a member, a pattern or a topology.
func topicsIn(typ int16, value []byte) []string {
	var v struct {
		Subscribed    []string `json:"subscribedTopicNames"`
		Topics        []string `json:"topics"`
		Subtopologies []struct {
			Sources []string `json:"sourceTopics"`
		} `json:"subtopologies"`
	}
	version, ok := prefix(value)
	if !ok || !unmarshal(recordKind{offsets, typ, true, version}, value[2:], &v) {
		return nil
	}
	for _, sub := range v.Subtopologies {
		v.Topics = append(v.Topics, sub.Sources...)
	}
	return append(v.Topics, v.Subscribed...)
}
