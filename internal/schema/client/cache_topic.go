package client

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"

	"klogfs/internal/schema"
)

// topicID is the name in a cache of what a number means for the keys and values of a topic. A number alone is no such name,
// because each context assigns its own.
type topicID struct {
	id    schema.ID
	topic string
	// cluster is "" unless the topic has associations, which are for one cluster.
	cluster string
	// answer is the registry's first schema for the ID, so that a copy doesn't outlive a reset of the registry. It is "" for
	// the copy that is used if there is no answer.
	answer string
}

// String returns a part of a file name.
func (t topicID) String() string {
	return fmt.Sprintf("%s-topic-%.16x", t.id, sha256.Sum256([]byte(t.topic+"/"+t.cluster+"/"+t.answer)))
}

// putFor saves the schemas for a topic.
func (c *cache) putFor(name topicID, s *schema.Schema) {
	c.put(name, s)
	name.answer = ""
	c.put(name, s)
}

// getFor returns the schemas for a topic in a cluster, or else in any. It returns nil if there are none.
func (c *cache) getFor(name topicID) *schema.Schema {
	if s := c.get(name); s != nil {
		return s
	}
	name.cluster = ""
	return c.get(name)
}

// choiceID is the name under which release 0.1.0 has saved what a number means for TOPIC-key or TOPIC-value.
type choiceID struct {
	id      schema.ID
	subject string
	// answer is the sum of the copy for the bare number.
	answer [sha256.Size]byte
}

// String returns a part of a file name.
func (c choiceID) String() string {
	return fmt.Sprintf("%s-%.16x", c.id, sha256.Sum256(append(c.answer[:], c.subject...)))
}

// checkOldCopy removes the copy for a bare number if the registry has answered with another schema.
func (c *cache) checkOldCopy(id schema.ID, answer string) {
	old := c.get(id)
	if old != nil && old.Text != answer {
		_ = os.Remove(c.path(id)) // if it stays, it is only used with a warning
	}
}

// OldCopy returns what release 0.1.0 has saved for an ID, or nil. That release has asked only the default context, so this
// is a last resort for a registry that is gone, and logs a warning.
func (c *Client) OldCopy(id schema.ID, topic string) *schema.Schema {
	if c.cache == nil || id.Number == 0 || id.Global {
		return nil
	}
	byID := c.cache.get(id)
	if byID == nil {
		return nil
	}
	c.oldCopyWarning.Do(func() {
		c.log.Warn("using an older klogfs's copies of schemas, which are wrong if a topic's subject is in another context; "+
			"read the topic once while the registry answers", slog.String("topic", topic))
	})
	meaning := func(o schema.Owner) schema.Meaning {
		chosen := c.cache.get(choiceID{id, o.DefaultSubject(), byID.Sum()})
		return schema.Meaning{Schema: cmp.Or(chosen, byID)}
	}
	pair, _ := schema.Pair(meaning(schema.Owner{Topic: topic}), meaning(schema.Owner{Topic: topic, Keys: true})) // neither has an error
	return pair
}
