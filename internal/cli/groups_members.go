package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// groupMember is a line of groups --describe --members --json. The assignments have the partitions by topic.
type groupMember struct {
	Group             string             `json:"group"`
	ConsumerID        string             `json:"consumerId"`
	GroupInstanceID   string             `json:"groupInstanceId,omitempty"`
	Host              string             `json:"host"`
	ClientID          string             `json:"clientId"`
	Partitions        int                `json:"partitions"`
	CurrentEpoch      *int32             `json:"currentEpoch"`
	CurrentAssignment map[string][]int32 `json:"currentAssignment"`
	TargetEpoch       *int32             `json:"targetEpoch"`
	TargetAssignment  map[string][]int32 `json:"targetAssignment"`
	Upgraded          *bool              `json:"upgraded,omitempty"`
}

func membersOf(g *cluster.GroupDescription) (rows []groupMember) {
	for _, m := range g.Members {
		row := groupMember{
			Group: g.Name, ConsumerID: m.ID, GroupInstanceID: m.InstanceID, Host: m.Host, ClientID: m.ClientID, Partitions: len(m.Assigned),
			CurrentEpoch: m.Epoch, CurrentAssignment: partitionsByTopic(m.Assigned), TargetEpoch: g.TargetEpoch, Upgraded: m.Upgraded,
		}
		if g.TargetEpoch != nil {
			row.TargetAssignment = partitionsByTopic(m.Target)
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b groupMember) int { return strings.Compare(a.ConsumerID, b.ConsumerID) })
	return rows
}

func partitionsByTopic(partitions []naming.TopicPartition) map[string][]int32 {
	topics := map[string][]int32{}
	for _, tp := range partitions {
		topics[tp.Topic] = append(topics[tp.Topic], tp.Partition)
	}
	for _, numbers := range topics {
		slices.Sort(numbers)
	}
	return topics
}

// assignmentCell returns a text such as audit:0;orders:0,1.
func assignmentCell(topics map[string][]int32) string {
	var parts []string
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		numbers := strings.Fields(strings.Trim(fmt.Sprint(topics[topic]), "[]"))
		parts = append(parts, topic+":"+strings.Join(numbers, ","))
	}
	return cmp.Or(strings.Join(parts, ";"), noValue)
}

// printMembers prints the columns of kafka-consumer-groups.sh --describe --members.
func printMembers(c *cli.Context, g *cluster.GroupDescription) error {
	rows := membersOf(g)
	if len(rows) == 0 {
		note(c, "group %q has no active members", g.Name)
	}
	if c.Bool("json") {
		return printJSONRows(c, rows)
	}
	hasStatic := slices.ContainsFunc(rows, func(m groupMember) bool { return m.GroupInstanceID != "" })
	hasUpgraded := slices.ContainsFunc(rows, func(m groupMember) bool { return m.Upgraded != nil && *m.Upgraded })
	hasClassic := slices.ContainsFunc(rows, func(m groupMember) bool { return m.Upgraded != nil && !*m.Upgraded })
	brief := !c.Bool("verbose")
	table := toolTable{alwaysEscapes: true, columns: []toolColumn{
		{"GROUP", 15, false},
		{"CONSUMER-ID", 15, false},
		{"GROUP-INSTANCE-ID", 17, !hasStatic},
		{"HOST", 15, false},
		{"CLIENT-ID", 15, false},
		{"#PARTITIONS", 15, false},
		{"CURRENT-EPOCH", 15, brief},
		{"CURRENT-ASSIGNMENT", 20, brief},
		{"TARGET-EPOCH", 15, brief},
		{"TARGET-ASSIGNMENT", 20, brief},
		{"UPGRADED", 0, brief || !hasUpgraded || !hasClassic},
	}}
	for _, m := range rows {
		table.add(m.Group, m.ConsumerID, cmp.Or(m.GroupInstanceID, noValue), m.Host, m.ClientID, fmt.Sprint(m.Partitions),
			valueCell(m.CurrentEpoch), assignmentCell(m.CurrentAssignment), valueCell(m.TargetEpoch), assignmentCell(m.TargetAssignment),
			valueCell(m.Upgraded))
	}
	return table.printAfterBlank(c.App.Writer)
}

// groupState is a line of groups --describe --state --json.
type groupState struct {
	Group                 string `json:"group"`
	Type                  string `json:"type"`
	State                 string `json:"state"`
	Coordinator           string `json:"coordinator"`
	CoordinatorID         int32  `json:"coordinatorId"`
	AssignmentStrategy    string `json:"assignmentStrategy"`
	GroupEpoch            *int32 `json:"groupEpoch"`
	TargetAssignmentEpoch *int32 `json:"targetAssignmentEpoch"`
	Members               int    `json:"members"`
}

// printGroupState prints the columns of kafka-consumer-groups.sh --describe --state.
func printGroupState(c *cli.Context, g *cluster.GroupDescription) error {
	if c.Bool("json") {
		return printJSON(c, groupState{
			Group: g.Name, Type: g.Type, State: g.State, Coordinator: g.Coordinator.Address, CoordinatorID: g.Coordinator.ID,
			AssignmentStrategy: g.Assignor, GroupEpoch: g.Epoch, TargetAssignmentEpoch: g.TargetEpoch, Members: len(g.Members),
		})
	}
	coordinator := fmt.Sprintf("%s  (%d)", escapedCell(g.Coordinator.Address), g.Coordinator.ID)
	brief := !c.Bool("verbose")
	table := toolTable{alwaysEscapes: true, columns: []toolColumn{
		{"GROUP", 15, false},
		{"COORDINATOR (ID)", 25, false},
		{"ASSIGNMENT-STRATEGY", 20, false},
		{"STATE", 20, false},
		{"GROUP-EPOCH", 15, brief},
		{"TARGET-ASSIGNMENT-EPOCH", 25, brief},
		{"#MEMBERS", 0, false},
	}}
	table.add(g.Name, coordinator, cmp.Or(g.Assignor, noValue), g.State,
		valueCell(g.Epoch), valueCell(g.TargetEpoch), fmt.Sprint(len(g.Members)))
	return table.printAfterBlank(c.App.Writer)
}
