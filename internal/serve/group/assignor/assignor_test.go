package assignor

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"klogfs/internal/test/fixture"
)

// subscribe returns a subscription to the topics 0, 1, … with some numbers of partitions. It leaves out those with none.
func subscribe(partitions ...int32) *Subscription {
	s := &Subscription{Partitions: map[TopicID]int32{}}
	for i, count := range partitions {
		if count > 0 {
			s.Partitions[TopicID{byte(i)}] = count
		}
	}
	return s
}

// checkComplete checks that each partition of a subscribed topic has one owner, which subscribes to it.
func checkComplete(t *testing.T, members []Member, result [][]Partition) {
	t.Helper()
	owners := map[Partition]int{}
	for i, partitions := range result {
		if !slices.IsSortedFunc(partitions, Compare) {
			t.Fatalf("%v isn't sorted", partitions)
		}
		for _, p := range partitions {
			owners[p]++
			if p.Number >= members[i].Subscription.Partitions[p.Topic] {
				t.Fatalf("member %s can't have %v", members[i].ID, p)
			}
		}
	}
	for _, m := range members {
		for topic, count := range m.Subscription.Partitions {
			for number := range count {
				if n := owners[Partition{topic, number}]; n != 1 {
					t.Fatalf("partition %d of topic %d has %d owners", number, topic[0], n)
				}
			}
		}
	}
}

func checkBalanced(t *testing.T, members []Member, result [][]Partition) {
	t.Helper()
	for _, rich := range result {
		for i, poor := range result {
			couldTake := func(p Partition) bool { return members[i].Subscription.Partitions[p.Topic] > 0 }
			if len(rich) >= len(poor)+2 && slices.ContainsFunc(rich, couldTake) {
				t.Fatalf("member %s has %d partitions, and could take one of %d", members[i].ID, len(poor), len(rich))
			}
		}
	}
}

// adopt makes a result the previous one, and returns how many partitions members have lost.
func adopt(members []Member, result [][]Partition) (lost int) {
	for i := range members {
		for _, p := range members[i].Previous {
			if !slices.Contains(result[i], p) {
				lost++
			}
		}
		members[i].Previous = result[i]
	}
	return lost
}

func TestUniformMovesOnlyWhatItMust(t *testing.T) {
	s := subscribe(30, 7, 1, 22)
	var members []Member
	for i := range 70 {
		members = append(members, Member{ID: fmt.Sprint(i), Subscription: s})
		result := Uniform(members)
		checkComplete(t, members, result)
		checkBalanced(t, members, result)
		if lost := adopt(members, result); i > 0 && lost != 60/len(members) {
			t.Fatalf("%d partitions have moved for member %d", lost, len(members))
		}
	}
	for members = members[1:]; len(members) > 0; members = members[1:] {
		result := Uniform(members)
		checkComplete(t, members, result)
		checkBalanced(t, members, result)
		if lost := adopt(members, result); lost > 0 {
			t.Fatalf("%d members have lost %d partitions because another has left", len(members), lost)
		}
	}
}

func TestUniformSplitsEachTopic(t *testing.T) {
	s := subscribe(2, 2)
	members := []Member{{ID: "a", Subscription: s}}
	adopt(members, Uniform(members))
	result := Uniform(append(members, Member{ID: "b", Subscription: s}))
	if want := []Partition{{TopicID{0}, 1}, {TopicID{1}, 1}}; !slices.Equal(result[1], want) {
		t.Errorf("got %v, want %v", result[1], want)
	}
}

func TestDifferentSubscriptions(t *testing.T) {
	random := fixture.Rand(1)
	members := make([]Member, 12)
	for round := range 300 {
		counts := []int32{1 + random.Int32N(3), 5, 8 + random.Int32N(3), 20} // topics also grow and shrink
		for i := range members {
			wanted := slices.Clone(counts)
			for topic := range wanted {
				wanted[topic] *= random.Int32N(2)
			}
			members[i].ID = fmt.Sprint(i)
			members[i].Subscription = subscribe(wanted...)
		}
		members[0].Previous = append(members[0].Previous, members[1].Previous...) // two previous owners
		some := members[:1+round%len(members)]
		checkComplete(t, some, Range(some))
		result := Uniform(some)
		checkComplete(t, some, result)
		checkBalanced(t, some, result)
		if !reflect.DeepEqual(result, Uniform(some)) {
			t.Fatal("the same members have got another result")
		}
		adopt(some, result)
		if lost := adopt(some, Uniform(some)); lost > 0 {
			t.Fatalf("%d partitions have moved without a change", lost)
		}
	}
}

func TestRange(t *testing.T) {
	s := subscribe(5, 5)
	ranges := func(numbers ...int32) (partitions []Partition) {
		for topic := range byte(2) {
			for _, n := range numbers {
				partitions = append(partitions, Partition{TopicID{topic}, n})
			}
		}
		return partitions
	}
	want := [][]Partition{ranges(4), ranges(2, 3), ranges(0, 1)}
	for _, ids := range [][2]string{{"b", "c"}, {"z", "y"}} { // static members keep their ranges with other member IDs
		got := Range([]Member{
			{ID: "a", Subscription: s},
			{ID: ids[0], InstanceID: "second", Subscription: s},
			{ID: ids[1], InstanceID: "first", Subscription: s},
		})
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
