package protobuf

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"klogfs/internal/schema"
)

// Link returns the file that a schema stands for, which needs no message. It has only what matters for reading, see simplifyFile.
func Link(s *schema.Schema) (_ protoreflect.FileDescriptor, err error) {
	defer finish(&err)
	l := newLoader(s.References)
	if err := l.load(rootPath, s.Text); err != nil {
		return nil, err
	}
	return l.ownFile()
}
