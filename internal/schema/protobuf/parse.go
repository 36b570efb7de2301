package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"text/scanner"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/ast"
	protoparser "github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"klogfs/internal/schema"
)

// Limits of a schema with its references. The libraries need memory for each token, and stack for each level.
const (
	maxTokens  = 1 << 18
	maxNesting = 64
)

var errSchemaSize = errors.New("it has too many declarations")

// noExtensions keeps the extensions that the program happens to contain from having an effect.
var noExtensions = new(protoregistry.Types)

// A parser parses the files of one schema.
type parser struct {
	tokens int
	// unwritten has the messages that aren't in the text.
	unwritten map[protoreflect.FullName]bool
	reader    reader // of the files in base64
}

func (p *parser) parse(text string) (*descriptorpb.FileDescriptorProto, error) {
	if b, ok := decodeDescriptor(text); ok {
		return p.parseDescriptor(b)
	}
	return p.parseText(text)
}

// decodeDescriptor returns false for the text of a .proto file: a declaration has a semicolon or a brace, so it isn't base64.
func decodeDescriptor(text string) ([]byte, bool) {
	b, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	return b, err == nil
}

func (p *parser) parseDescriptor(b []byte) (*descriptorpb.FileDescriptorProto, error) {
	file := new(descriptorpb.FileDescriptorProto)
	p.reader.data = b
	_, err := p.reader.read(descriptorPlan(), 0, len(b))
	if errors.As(err, new(limitError)) {
		return nil, errSchemaSize
	}
	options := proto.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true, Resolver: noExtensions}
	if err != nil || options.Unmarshal(b, file) != nil {
		return nil, errors.New("it is neither a .proto file nor a file descriptor in base64")
	}
	return file, nil
}

func (p *parser) parseText(text string) (*descriptorpb.FileDescriptorProto, error) {
	result, err := p.parseSource(schema.Source{Text: text}, false)
	if err != nil {
		return nil, err
	}
	file := result.FileDescriptorProto()
	p.findEntries(protoreflect.FullName(file.GetPackage()), file.MessageType)
	return file, nil
}

// parseSource parses a text. If it is strict, it refuses what protoc refuses in a single file.
func (p *parser) parseSource(source schema.Source, strict bool) (protoparser.Result, error) {
	text := source.Text
	if err := p.measure(text); err != nil {
		return nil, err
	}
	// After a BOM, the parser refuses a bad byte. Otherwise it reads U+FFFD, but miscounts the position of an error, and may panic.
	if !utf8.ValidString(text) && !strings.HasPrefix(text, "\ufeff") {
		text = string([]rune(text))
	}
	handler := reporter.NewHandler(nil)
	tree, err := protoparser.Parse(source.Path, strings.NewReader(text), handler)
	if err != nil {
		return nil, withLine(err)
	}
	if err := checkFieldNames(tree); err != nil {
		return nil, err
	}
	result, err := protoparser.ResultFromAST(tree, strict, handler)
	return result, withLine(err)
}

// checkFieldNames finds optional fields with the same name, for which ResultFromAST would take cubic time.
func checkFieldNames(tree *ast.FileNode) error {
	type name struct {
		parent ast.Node
		field  string
	}
	seen := map[name]bool{}
	var ancestors ast.AncestorTracker
	return ast.Walk(tree, &ast.SimpleVisitor{DoVisitFieldNode: func(f *ast.FieldNode) error {
		n := name{ancestors.Parent(), f.Name.Val}
		if seen[n] {
			return fmt.Errorf("line %d: field %.60q is declared twice", tree.NodeInfo(f).Start().Line, n.field)
		}
		seen[n] = true
		return nil
	}}, ancestors.AsWalkOptions()...)
}

// findEntries adds the messages that the parser made for map fields to unwritten.
func (p *parser) findEntries(scope protoreflect.FullName, messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		name := scope.Append(protoreflect.Name(m.GetName()))
		if m.GetOptions().GetMapEntry() { // a written option is still uninterpreted
			p.unwritten[name] = true
		}
		p.findEntries(name, m.NestedType)
	}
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
