package coordinator

import "fmt"

// ConsumerGroup is what the records of a consumer group say.
type ConsumerGroup struct {
	Epoch, AssignmentEpoch int32
	Members                map[string]*ConsumerMember
	// Patterns has the topics that each regular expression matches.
	Patterns map[string][]string
}

// ConsumerMember is what the records of one member say.
type ConsumerMember struct {
	ConsumerMetadata
	ConsumerAssignment
	Target []ConsumerTopic
}

// ParseConsumerGroup decodes the live records of a group, which may be in any order. It returns nil if they don't have the
// epoch of a consumer group. It ignores records of other types.
func ParseConsumerGroup(records []Record) (*ConsumerGroup, error) {
	g := &ConsumerGroup{Members: map[string]*ConsumerMember{}, Patterns: map[string][]string{}}
	exists := false
	for _, record := range records {
		typ, _ := prefix(record.Key)
		if !g.apply(record) {
			return nil, fmt.Errorf("can't decode a consumer group's record of type %d", typ)
		}
		exists = exists || typ == consumerEpoch
	}
	if !exists {
		return nil, nil
	}
	return g, nil
}

// apply adds what a record says, and returns false if it is invalid.
func (g *ConsumerGroup) apply(record Record) bool {
	key := &reader{b: record.Key}
	typ := key.int(2, false)
	key.keyString() // the group
	value := &reader{b: record.Value}
	version := value.int(2, false)
	switch typ {
	case consumerEpoch:
		g.Epoch = value.int32()
	case consumerAssignmentEpoch:
		g.AssignmentEpoch = value.int32()
	case consumerMember:
		g.member(key.keyString()).ConsumerMetadata = value.consumerMetadata()
	case consumerTarget:
		g.member(key.keyString()).Target = readList(value, (*reader).consumerTopic)
	case consumerAssignment:
		g.member(key.keyString()).ConsumerAssignment = value.consumerAssignment()
	case consumerPattern:
		g.Patterns[key.keyString()] = readList(value, (*reader).compactString)
	default:
		return true
	}
	return version == 0 && !key.bad && !value.bad
}

func (g *ConsumerGroup) member(id string) *ConsumerMember {
	if g.Members[id] == nil {
		g.Members[id] = &ConsumerMember{}
	}
	return g.Members[id]
}

func (r *reader) consumerMetadata() (m ConsumerMetadata) {
	m.InstanceID = r.compactString()
	m.RackID = r.compactString()
	m.ClientID = r.compactString()
	m.ClientHost = r.compactString()
	m.Topics = readList(r, (*reader).compactString)
	m.Pattern = r.compactString()
	m.RebalanceTimeoutMillis = r.int32()
	m.Assignor = r.compactString()
	return m
}

func (r *reader) consumerAssignment() (a ConsumerAssignment) {
	a.Epoch = r.int32()
	a.PreviousEpoch = r.int32()
	a.State = int8(r.int(1, false))
	a.Assigned = readList(r, (*reader).consumerTopic)
	a.Revoking = readList(r, (*reader).consumerTopic)
	return a
}

func (r *reader) consumerTopic() (t ConsumerTopic) {
	copy(t.ID[:], r.take(len(t.ID)))
	t.Partitions = readList(r, (*reader).int32)
	for tags := r.uvarint(); tags > 0 && !r.bad; tags-- {
		tag := r.uvarint()
		size := r.uvarint()
		if tag == 0 {
			t.Epochs = readList(r, (*reader).int32)
		} else {
			r.take(size)
		}
	}
	r.bad = r.bad || t.Epochs != nil && len(t.Epochs) != len(t.Partitions)
	return t
}

func (r *reader) int32() int32 { return int32(r.int(4, false)) }

func (r *reader) keyString() string { return string(r.take(int(r.int(2, false)))) }

// compactString decodes null as an empty string.
func (r *reader) compactString() string { return string(r.take(max(r.uvarint()-1, 0))) }

// readList decodes an array with a compact length. It returns nil for null, and for an empty one.
func readList[E any](r *reader, readOne func(*reader) E) (list []E) {
	for n := r.uvarint() - 1; n > 0 && !r.bad; n-- {
		list = append(list, readOne(r))
	}
	return list
}
