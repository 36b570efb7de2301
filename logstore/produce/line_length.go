package produce

import (
	"bytes"

	"klogfs/logstore/config"
	"klogfs/logstore/format"
)

// CheckLength returns ErrTooLarge if the beginning of a line is longer than any line that a topic takes. So the caller
// needn't keep the rest of it.
func CheckLength(c *config.Topic, s *format.Syntax, start []byte) error {
	limit := limitOf(c)
	most := limit.longestLine(s)
	if len(start) > most && s.Format == format.JSONL && bytes.Contains(start[:most], []byte(`"decoded":`)) {
		most += 2 * format.MaxDecoded // for the key and the value
	}
	if len(start) > most {
		return limit.exceeded("a line")
	}
	return nil
}

// longestLine returns the size of the longest line whose record is within the limit, without the field "decoded" of JSONL.
func (l recordLimit) longestLine(s *format.Syntax) int {
	most := int(l.bytes) + len(s.Separator)
	if s.Format != format.Values {
		const perByte, names = 6, 4 << 10 // a byte may be written as \u0000
		most = perByte*most + names
	}
	if s.Format == format.Decoded {
		most += format.MaxDecoded
	}
	return most
}
