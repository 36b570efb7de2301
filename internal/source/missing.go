package source

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"klogfs/internal/kafka/naming"
)

// A MissingError is the State.Err of each partition that a topic has, but the log directories of a source lack.
type MissingError struct {
	Topic      string
	Partitions []int32
}

// Error returns a message with the partitions.
func (e *MissingError) Error() string {
	const mostNames = 10
	if len(e.Partitions) > mostNames {
		return fmt.Sprintf("the log directories lack the partitions %s of %s", ListNumbers(e.Partitions), e.Topic)
	}
	names := make([]string, len(e.Partitions))
	for i, number := range e.Partitions {
		names[i] = naming.TopicPartition{Topic: e.Topic, Partition: number}.String()
	}
	return "the log directories lack " + strings.Join(names, ", ")
}

// IsMissing reports whether the source lacks the partition. Then the State has no Reader.
func (s State) IsMissing() bool {
	_, is := errors.AsType[*MissingError](s.Err)
	return is
}

// MissingAdvice tells how to get the partitions of a MissingError.
const MissingAdvice = "give the other disks too, separated by commas"

// ListNumbers writes sorted numbers as in 0-3,7.
func ListNumbers(numbers []int32) string {
	var ranges []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
			n++
		}
		text := strconv.Itoa(int(numbers[0]))
		if n > 1 {
			text += "-" + strconv.Itoa(int(numbers[n-1]))
		}
		ranges, numbers = append(ranges, text), numbers[n:]
	}
	return strings.Join(ranges, ",")
}
