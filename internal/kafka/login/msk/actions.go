package msk

import "cmp"

// actions has the action of an IAM policy for each kind of resource and each operation of an ACL.
var actions = map[[2]string]string{
	{"topic", "Read"}: "ReadData", {"topic", "Write"}: "WriteData", {"topic", "Describe"}: "DescribeTopic",
	{"topic", "Create"}: "CreateTopic", {"topic", "Alter"}: "AlterTopic", {"topic", "Delete"}: "DeleteTopic",
	{"topic", "DescribeConfigs"}: "DescribeTopicDynamicConfiguration", {"topic", "AlterConfigs"}: "AlterTopicDynamicConfiguration",
	{"group", "Read"}: "AlterGroup", {"group", "Delete"}: "DeleteGroup",
	{"cluster", "Describe"}: "DescribeCluster", {"cluster", "DescribeConfigs"}: "DescribeClusterDynamicConfiguration",
}

// Action returns what an IAM policy must allow instead of an ACL. kind is topic, group or cluster.
func Action(kind, operation string) string {
	return service + ":" + cmp.Or(actions[[2]string{kind, operation}], "*")
}
