package coordinator

import "encoding/binary"

// Record is a record of __consumer_offsets. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// GroupOf returns the group and the type of a key of __consumer_offsets. It returns false for a commit, and for an
// invalid key.
func GroupOf(key []byte) (group string, typ int16, ok bool) {
	typ, ok = prefix(key)
	if !ok || typ < groupMetadata {
		return "", 0, false
	}
	r := reader{b: key[2:]}
	group = r.string(&field{kind: kindString})
	return group, typ, !r.bad
}

// ClassicGroup is the state of a group with the classic protocol (GroupMetadataKey, GroupMetadataValue). No string may be
// longer than 32,767 bytes.
type ClassicGroup struct {
	Name, ProtocolType string
	Generation         int32
	// Protocol and Leader are nil if the group has no members.
	Protocol, Leader *string
	// Changed is when the group got its state, in milliseconds since 1970, or −1.
	Changed int64
	Members []ClassicMember
}

// InRebalance takes the place of ClassicGroup.Changed if a store has saved the group during a rebalance.
const InRebalance = -1

// ClassicMember is a member of a ClassicGroup.
type ClassicMember struct {
	ID string
	// InstanceID is nil unless the member is static.
	InstanceID           *string
	ClientID, ClientHost string
	// The timeouts are in milliseconds.
	RebalanceTimeout, SessionTimeout int32
	Subscription, Assignment         []byte
}

// The versions of the value that have added fields. Kafka 4.4 writes withInstanceID.
const withRebalanceTimeout, withChanged, withInstanceID = 1, 2, 3

// Record encodes the group. It doesn't go through JSON, which is slow for large groups and changes names that aren't UTF-8.
func (g *ClassicGroup) Record() Record {
	b := binary.BigEndian.AppendUint16(nil, withInstanceID)
	b = appendName(b, g.ProtocolType)
	b = binary.BigEndian.AppendUint32(b, uint32(g.Generation))
	b = appendOptionalName(b, g.Protocol)
	b = appendOptionalName(b, g.Leader)
	b = binary.BigEndian.AppendUint64(b, uint64(g.Changed))
	b = binary.BigEndian.AppendUint32(b, uint32(len(g.Members)))
	for i := range g.Members {
		b = g.Members[i].append(b)
	}
	key := binary.BigEndian.AppendUint16(nil, groupMetadata)
	return Record{Key: appendName(key, g.Name), Value: b}
}

func (m *ClassicMember) append(b []byte) []byte {
	b = appendName(b, m.ID)
	b = appendOptionalName(b, m.InstanceID)
	b = appendName(b, m.ClientID)
	b = appendName(b, m.ClientHost)
	b = binary.BigEndian.AppendUint32(b, uint32(m.RebalanceTimeout))
	b = binary.BigEndian.AppendUint32(b, uint32(m.SessionTimeout))
	for _, data := range [][]byte{m.Subscription, m.Assignment} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(data)))
		b = append(b, data...)
	}
	return b
}

func appendOptionalName(b []byte, s *string) []byte {
	if s == nil {
		return append(b, 0xff, 0xff)
	}
	return appendName(b, *s)
}

// ParseClassicGroup decodes the record of a classic group. It returns false for a tombstone, for another record, and for
// an invalid one. The subscriptions and assignments are parts of the record's value.
func ParseClassicGroup(record Record) (ClassicGroup, bool) {
	name, typ, isGroup := GroupOf(record.Key)
	version, hasValue := prefix(record.Value)
	if !isGroup || typ != groupMetadata || !hasValue || version < 0 || version > flexible {
		return ClassicGroup{}, false
	}
	r := classicReader{reader{b: record.Value[2:]}, version}
	g := ClassicGroup{Name: name, Changed: -1}
	g.ProtocolType = r.name()
	g.Generation = int32(r.int(4, false))
	g.Protocol = r.optionalName()
	g.Leader = r.optionalName()
	if version >= withChanged {
		g.Changed = r.int(8, false)
	}
	count := r.lengthOf(kindArray)
	for i := 0; i < count && !r.bad; i++ {
		g.Members = append(g.Members, r.member())
	}
	r.skipTagged()
	return g, !r.bad && count >= 0
}

// classicReader decodes the value of a classic group in one of its versions.
type classicReader struct {
	reader
	version int16
}

func (r *classicReader) member() (m ClassicMember) {
	m.ID = r.name()
	if r.version >= withInstanceID {
		m.InstanceID = r.optionalName()
	}
	m.ClientID = r.name()
	m.ClientHost = r.name()
	if r.version >= withRebalanceTimeout {
		m.RebalanceTimeout = int32(r.int(4, false))
	}
	m.SessionTimeout = int32(r.int(4, false))
	m.Subscription = r.take(r.lengthOf(kindBytes))
	m.Assignment = r.take(r.lengthOf(kindBytes))
	r.skipTagged()
	return m
}

func (r *classicReader) lengthOf(k kind) int {
	return r.length(&field{kind: k, compact: r.version >= flexible})
}

func (r *classicReader) name() string { return string(r.take(r.lengthOf(kindString))) }

func (r *classicReader) optionalName() *string {
	n := r.lengthOf(kindString)
	if n < 0 {
		return nil
	}
	return new(string(r.take(n)))
}

func (r *classicReader) skipTagged() {
	if r.version >= flexible {
		new(field).tagged(&r.reader)
	}
}
