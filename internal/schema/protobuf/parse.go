package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"text/scanner"

	protoparser "github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Limits of a schema with its references. The libraries need memory for each token, and stack for each level.
const (
	maxTokens  = 1 << 18
	maxNesting = 64
)

var errSchemaSize = errors.New("it has too many declarations")

// A parser parses the files of one schema.
type parser struct {
	tokens int
	census census // of the files in base64
}

// parse returns what a file declares, without what doesn't matter for reading.
func (p *parser) parse(text string) (file *descriptorpb.FileDescriptorProto, err error) {
	// A text that declares something has a semicolon or a brace, so it isn't base64.
	if b, notBase64 := base64.StdEncoding.DecodeString(strings.TrimSpace(text)); notBase64 == nil {
		file, err = p.parseDescriptor(b)
	} else {
		file, err = p.parseText(text)
	}
	if err != nil {
		return nil, err
	}
	return file, simplifyFile(file)
}

func (p *parser) parseDescriptor(b []byte) (*descriptorpb.FileDescriptorProto, error) {
	file := new(descriptorpb.FileDescriptorProto)
	err := p.census.check(descriptorPlan(), b)
	if errors.As(err, new(limitError)) {
		return nil, errSchemaSize
	}
	// The empty resolver keeps the extensions that the program happens to contain from having an effect.
	options := proto.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true, Resolver: new(protoregistry.Types)}
	if err != nil || options.Unmarshal(b, file) != nil {
		return nil, errors.New("it is neither a .proto file nor a file descriptor in base64")
	}
	return file, nil
}

func (p *parser) parseText(text string) (*descriptorpb.FileDescriptorProto, error) {
	if err := p.measure(text); err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(nil)
	tree, err := protoparser.Parse("", strings.NewReader(text), handler)
	if err != nil {
		return nil, withLine(err)
	}
	result, err := protoparser.ResultFromAST(tree, false, handler)
	if err != nil {
		return nil, withLine(err)
	}
	return result.FileDescriptorProto(), nil
}

func withLine(err error) error {
	if at, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		return fmt.Errorf("line %d: %w", at.GetPosition().Line, at.Unwrap())
	}
	return err
}

// measure checks the limits of a text. Go's tokens are close enough to Protobuf's for that.
func (p *parser) measure(text string) error {
	var s scanner.Scanner
	s.Init(strings.NewReader(text))
	s.Mode = scanner.ScanIdents | scanner.ScanInts | scanner.ScanChars | scanner.ScanStrings | scanner.ScanComments
	s.Error = func(*scanner.Scanner, string) {} // the parser reports errors
	for depth := 0; ; {
		switch s.Scan() {
		case scanner.EOF:
			return nil
		case '{', '[', '<':
			depth++
		case '}', ']', '>':
			depth = max(depth-1, 0)
		}
		if depth > maxNesting {
			return fmt.Errorf("line %d: it is nested more than %d levels deep", s.Line, maxNesting)
		}
		if p.tokens++; p.tokens > maxTokens {
			return errSchemaSize
		}
	}
}
