package layout

// CanExist reports whether a log directory can have the partition: the name of its topic is valid, its number isn't
// negative, and both fit into the name of a directory. Committed offsets can name any other partition, too.
func (tp TopicPartition) CanExist() bool {
	const longestFileName = 255
	return tp.Partition >= 0 && ValidateTopic(tp.Topic) == nil && len(tp.String()) <= longestFileName
}
