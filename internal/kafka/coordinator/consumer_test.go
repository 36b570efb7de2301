package coordinator

import (
	"reflect"
	"testing"
	"time"
)

// The dump tool's JSON is made from schemas.txt, which the encoder doesn't use.
func TestConsumerRecords(t *testing.T) {
	const g, id = ConsumerRecords("g"), `"topicId":"AQAAAAAAAAAAAAAAAAAAAA"`
	m := &ConsumerMember{
		ConsumerMetadata: ConsumerMetadata{
			InstanceID: "i", ClientID: "c", ClientHost: "/h", Topics: []string{"t"}, Pattern: "t.*", RebalanceTimeoutMillis: 9,
		},
		ConsumerAssignment: ConsumerAssignment{
			Epoch: 3, PreviousEpoch: 2, State: MemberUnrevoked, Revoking: []ConsumerTopic{{[16]byte{1}, []int32{0, 4}, []int32{2, 3}}},
		},
		Target: []ConsumerTopic{{ID: [16]byte{1}, Partitions: []int32{1}}},
	}
	at := time.UnixMilli(77)
	var records []Record
	for _, c := range []struct {
		Record
		key, value string
	}{
		{g.Epoch(5), `"3","data":{"groupId":"g"}`, `{"epoch":5}`},
		{g.AssignmentEpoch(4, at), `"6","data":{"groupId":"g"}`, `{"assignmentEpoch":4,"assignmentTimestamp":77}`},
		{
			g.Metadata("m", m.ConsumerMetadata), `"5","data":{"groupId":"g","memberId":"m"}`,
			`{"instanceId":"i","rackId":null,"clientId":"c","clientHost":"/h","subscribedTopicNames":["t"],"subscribedTopicRegex":"t.*",` +
				`"rebalanceTimeoutMs":9,"serverAssignor":null,"classicMemberMetadata":null}`,
		},
		{g.Target("m", m.Target), `"7","data":{"groupId":"g","memberId":"m"}`, `{"topicPartitions":[{` + id + `,"partitions":[1]}]}`},
		{
			g.Assignment("m", m.ConsumerAssignment), `"8","data":{"groupId":"g","memberId":"m"}`,
			`{"memberEpoch":3,"previousMemberEpoch":2,"state":1,"assignedPartitions":[],` +
				`"partitionsPendingRevocation":[{` + id + `,"partitions":[0,4],"assignmentEpochs":[2,3]}]}`,
		},
		{
			g.Pattern("t.*", []string{"t1"}, at), `"16","data":{"groupId":"g","regularExpression":"t.*"}`,
			`{"topics":["t1"],"version":0,"timestamp":77}`,
		},
	} {
		key, _ := OffsetsKey(c.Key)
		value, _ := OffsetsValue(c.Key, c.Value)
		if key != `{"type":`+c.key+`}` || value != `{"version":"0","data":`+c.value+`}` {
			t.Errorf("got %s and %s, want %s and %s", key, value, c.key, c.value)
		}
		_, err := ParseConsumerGroup([]Record{{Key: c.Key, Value: c.Value[:3]}})
		if err == nil {
			t.Errorf("the beginning of %s was taken", value)
		}
		records = append(records, c.Record)
	}
	want := &ConsumerGroup{5, 4, map[string]*ConsumerMember{"m": m}, map[string][]string{"t.*": {"t1"}}}
	got, err := ParseConsumerGroup(records)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}
